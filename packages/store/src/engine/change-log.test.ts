import { seededRandom } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import { encodedKeyBytesMax, writeBytesMax } from "../config.ts";
import { ChangeLog, type LoggedChange } from "./change-log.ts";
import { memoryEngine } from "./engine.ts";
import { Store } from "./store.ts";
import type { Entry } from "./table.ts";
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

test("gives back exactly the changes that it covers, while it reuses its segments", () => {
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
