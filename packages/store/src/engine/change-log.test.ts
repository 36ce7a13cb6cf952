import { seededRandom } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { expect, test, vi } from "vitest";
import { encodedKeyBytesMax, writeBytesMax } from "../config.ts";
import { Budget } from "./budget.ts";
import { ChangeLog, type LoggedChange } from "./change-log.ts";
import { memoryEngine } from "./engine.ts";
import { Store } from "./store.ts";
import { type Entry, isInRange } from "./table.ts";
import { TableView } from "./tables.ts";
import type { Change } from "./wire.ts";

const store = new Store(memoryEngine());
const even = store.create({ name: "even", kind: "map", codec: "bytes" });
const odd = store.create({ name: "odd", kind: "map", codec: "bytes" });

function entryOf(version: number, bytes: number): Entry {
  return { value: new Uint8Array(bytes).fill(version), version, expiresAt: version % 3 };
}

/** A change of any kind, whose values have this size. */
function changeOf(version: number, bytes: number): LoggedChange {
  const collection = version % 2 === 0 ? even : odd;
  const kinds = ["put", "deleted", "put", "expired", "put", "evicted", "cleared"] as const;
  const kind = kinds[version % kinds.length] ?? "put";
  if (kind === "cleared") return { collection, change: { kind, version }, before: undefined };
  const key = `\xff\0${version}`;
  const change: Change =
    kind === "put"
      ? { kind, version, key, entry: entryOf(version, bytes) }
      : { kind, version, key };
  return {
    collection,
    change,
    before: version % 5 === 0 ? undefined : entryOf(version - 1, bytes),
  };
}

test("gives back exactly the changes that it covers, while it reuses its segments", {
  tags: "slow",
}, () => {
  const random = seededRandom(1);
  const log = new ChangeLog({ segmentBytes: 1_024, segments: 2, changes: 8 });
  const all: LoggedChange[] = [];
  for (let version = 1; version <= 400; version++) {
    // The values get larger, so that first the number of changes is the limit, and then their size.
    const logged = changeOf(version, randomInteger(random, 0, version));
    all.push(logged);
    log.append(logged);
    const from = all.findIndex((_, before) => log.covers(before));
    expect([...log.after(from)]).toEqual(all.slice(from));
    expect([...log.after(version - 1, "odd")]).toEqual(version % 2 === 0 ? [] : [logged]);
    expect([...log.after(from, undefined, "\xff\x0012")]).toEqual(
      all
        .slice(from)
        .filter(({ change }) => change.kind === "cleared" || `${change.version}`.startsWith("12")),
    );
    const kept = all
      .slice(from)
      .flatMap(({ change, before }) => [change.kind === "put" ? change.entry : undefined, before]);
    expect(kept.reduce((sum, entry) => sum + (entry?.value.byteLength ?? 0), 0)).toBeLessThan(
      2_048,
    );
    // The limit of bytes leaves room for eight small changes.
    if (version < 70) expect(version - from).toBe(Math.min(version, 8));
  }
});

test("finds by key and by range what a pass over all changes finds, while buckets collide and slots are reused", {
  tags: "slow",
}, () => {
  const random = seededRandom(2);
  const log = new ChangeLog({ segmentBytes: 512, segments: 3, changes: 16 });
  const anyKey = () => ["", "a", "aq", "q", "\xff"][randomInteger(random, 0, 4)] ?? "";
  for (let version = 1; version <= 2_000; version++) {
    const { change, ...rest } = changeOf(version, randomInteger(random, 0, 50));
    log.append({
      ...rest,
      change: change.kind === "cleared" ? change : { ...change, key: anyKey() },
    });
    if (version % 170 === 0) log.reset(version);
    const from = version - randomInteger(random, 0, 16);
    // The pauses let the log overtake its index.
    if (version % 100 < 20 || !log.covers(from)) continue;
    const all = [...log.after(from, "odd")];
    for (const key of [anyKey(), undefined]) {
      expect(log.firstAfter(from, "odd", key, new Budget())).toEqual(
        all.find(({ change }) => key === (change.kind === "cleared" ? undefined : change.key)),
      );
    }
    const range = { start: anyKey(), end: anyKey() };
    expect([...log.inRangeAfter(from, "odd", range)]).toEqual(
      all.filter(({ change }) => change.kind === "cleared" || isInRange(change.key, range)),
    );
  }
});

test("a read at an earlier version does not pay for the changes of other keys, but notices a clearing", () => {
  const busy = new Store(memoryEngine());
  const ref = { name: "orders", kind: "map", codec: "bytes" };
  const collection = busy.create(ref);
  const before = entryOf(0, 1);
  for (let version = 1; version <= 5_000; version++)
    busy.log.append({
      collection,
      change: { kind: "deleted", version, key: `${version}` },
      before,
    });
  const budget = new Budget();
  const charge = vi.spyOn(budget, "charge");
  const view = () => new TableView(busy, ref, { version: 0, committedAt: 0, readAt: 0 }, budget);
  expect(view().get("missing")).toBeUndefined();
  expect(view().get("700")).toEqual(before);
  expect([...view().scan({ start: "700", end: "701" })]).toEqual([["700", before]]);
  expect(charge.mock.calls.reduce((sum, [units]) => sum + units, 0)).toBeLessThan(30);

  busy.log.append({ collection, change: { kind: "cleared", version: 5_001 }, before: undefined });
  expect(() => view().get("missing")).toThrow("too much has changed");
  expect(() => [...view().scan({ start: "x" })]).toThrow("too much has changed");
});

test("keeps no reference to a value, so that the value can be collected young", () => {
  const log = new ChangeLog();
  const entry = entryOf(1, 4);
  log.append({
    collection: odd,
    change: { kind: "put", version: 1, key: "a", entry },
    before: entry,
  });
  entry.value.fill(9);
  expect([...log.after(0)]).toMatchObject([
    { change: { entry: entryOf(1, 4) }, before: entryOf(1, 4) },
  ]);
});

test("covers nothing before a reset, and goes on after it", () => {
  const log = new ChangeLog();
  log.append(changeOf(1, 10));
  log.reset(6);
  expect([log.covers(5), log.covers(6), log.latest]).toEqual([false, true, 6]);
  log.append(changeOf(7, 10));
  expect([...log.after(6)]).toEqual([changeOf(7, 10)]);
});

test("has room for the longest key with two of the largest values", () => {
  const log = new ChangeLog();
  const entry = entryOf(1, writeBytesMax);
  const key = "k".repeat(encodedKeyBytesMax);
  log.append({ collection: odd, change: { kind: "put", version: 1, key, entry }, before: entry });
  expect(Array.from(log.after(0), ({ before }) => before?.value.length)).toEqual([writeBytesMax]);
});
