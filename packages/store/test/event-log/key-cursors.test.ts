import { seededRandom } from "@mosaik/primitives";
import { randomInteger } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { encodeKey } from "../../src/engine/encoding/key-format.ts";
import type { WriteContext } from "../../src/engine/operation.ts";
import {
  compareKeys,
  type Entry,
  isInRange,
  type Key,
  type Range,
  type Table,
} from "../../src/engine/table.ts";
import {
  KeyCursors,
  readFirstWaiting,
  readLargestCursors,
  readWaitingOffsets,
} from "../../src/replay/consumer-groups/operations/key-cursors.ts";
import { LogEvents } from "../../src/replay/consumer-groups/operations/log-events.ts";
import { logLimits } from "../../src/replay/event-log/operations/limits.ts";
import { lowerLimits } from "../lower-limits.ts";
import { range } from "./setup.ts";

/** The cursors of a group at level 3, which need no log, and the table that they lie in. */
class Group implements Table {
  readonly entries = new Map<Key, Entry>();
  readonly counts = { events: 0, keys: 0, overflows: 0, ready: 0 };
  writtenBytes = 0;

  write<Result>(change: (cursors: KeyCursors) => Result): Result {
    const context = { level: 3, isBudgetLow: () => false } as WriteContext; // cursors without a ready mark use no more
    const cursors = new KeyCursors(this, context, this.counts, new LogEvents(this));
    const result = change(cursors);
    cursors.store();
    return result;
  }

  push(key: Key, offsets: readonly number[]): void {
    this.write((cursors) => {
      for (const offset of offsets) cursors.push(key, offset);
    });
  }

  get bytes(): number {
    return [...this.entries].reduce((sum, [key, { value }]) => sum + key.length + value.length, 0);
  }

  get(key: Key): Entry | undefined {
    return this.entries.get(key);
  }

  scan(within: Range): (readonly [Key, Entry])[] {
    const found = [...this.entries].filter(([key]) => isInRange(key, within));
    return found.sort(([a], [b]) => (within.reverse ? compareKeys(b, a) : compareKeys(a, b)));
  }

  put(key: Key, value: Uint8Array): void {
    this.writtenBytes += value.length;
    this.entries.set(key, { value, version: 1, expiresAt: 0 });
  }

  delete(key: Key): boolean {
    return this.entries.delete(key);
  }

  clear(): void {
    this.entries.clear();
  }

  count(): number {
    return this.entries.size;
  }

  bound(): number {
    return Number.POSITIVE_INFINITY;
  }
}

const ann = encodeKey("ann");

function listAll(group: Group, key: Key, reverse: boolean): number[] {
  return [...readWaitingOffsets(group, key, { from: 0, to: Number.MAX_SAFE_INTEGER, reverse })];
}

describe("the cursors of keys", () => {
  it.each([1, 2, 5])("behave like lists, with pages of %i runs", (pageRuns) => {
    lowerLimits(logLimits, { pageRuns, longCursorEvents: 4 });
    const random = seededRandom(pageRuns);
    const between = (min: number, max: number): number => randomInteger(random, min, max);
    const pick = <Item>(items: readonly Item[]) => items[between(0, items.length - 1)] as Item; // the index is in range
    const group = new Group();
    // The bytes of one key begin with those of another.
    const lists = new Map<Key, number[]>([ann, `${ann}\0`, encodeKey("bob")].map((k) => [k, []]));
    let next = 2 ** 32 - 500;
    for (let step = 0; step < 600; step++) {
      const [key, list] = pick([...lists]);
      const some = (list[between(0, list.length)] ?? next) + between(0, 1);
      const action = pick(["push", "push", "batch", "discard", "back", "removal"] as const);
      group.write((cursors) => {
        if (action === "push") {
          for (const _ of range(0, between(1, 30))) {
            next += pick([1, 1, 2, 300]);
            cursors.push(key, next);
            list.push(next);
          }
        } else if (action === "discard") {
          for (const offset of [some, some + 2, some + 4]) {
            expect(cursors.remove(key, offset)).toBe(list.includes(offset));
            if (list.includes(offset)) list.splice(list.indexOf(offset), 1);
          }
        } else if (action === "removal" && random.next() < 0.3) {
          const removed: number[] = [];
          expect(cursors.removeWaiting(key, some, removed)).toBe(true);
          expect(removed).toEqual(list.splice(0, list.filter((offset) => offset < some).length));
        } else if (action === "back") {
          for (const offset of list.splice(-between(1, 8)).reverse())
            expect(cursors.stepBack(cursors.get(key))).toBe(offset);
        } else if (action === "batch" && list.length > 0) {
          const batch = list.splice(0, between(1, 20));
          for (const offset of batch) {
            expect(cursors.peek(cursors.get(key))).toBe(offset);
            cursors.shift(cursors.get(key));
          }
          const returned = batch.slice(between(0, 10));
          cursors.unshift(key, returned);
          list.unshift(...returned);
        }
      });
      const all = [...lists.values()].flat();
      expect(listAll(group, key, false)).toEqual(list);
      expect(listAll(group, key, true)).toEqual(list.toReversed());
      expect([group.counts.events, readFirstWaiting(group)]).toEqual([
        all.length,
        Math.min(...all),
      ]);
      expect(readLargestCursors(group, 1)[0]?.count ?? 0).toBe(
        Math.max(...[...lists.values()].map(({ length }) => length)),
      );
    }
    for (const key of lists.keys())
      group.write((cursors) => cursors.removeWaiting(key, next + 1, []));
    expect([group.count(), group.counts.keys]).toEqual([0, 0]);
  });

  it("cost a few bytes for each event, and nothing for consecutive events", () => {
    const [scattered, busy] = [new Group(), new Group()];
    scattered.push(
      ann,
      range(0, 20_000).map((at) => at * 10_000),
    );
    busy.push(ann, range(0, 20_000));
    expect(scattered.bytes / 20_000).toBeLessThan(3.5);
    expect(busy.bytes).toBeLessThan(50);
  });

  it("write a bounded number of bytes for each change, however long they are", () => {
    const group = new Group();
    group.push(
      ann,
      range(0, 20_000).map((at) => 2 * at),
    );
    for (const at of range(20_000, 20_130)) {
      group.writtenBytes = 0;
      group.push(ann, [2 * at]);
      group.write((cursors) => cursors.shift(cursors.get(ann)));
      expect(group.writtenBytes).toBeLessThan(400);
    }
  });

  it("are removed over several writes", () => {
    lowerLimits(logLimits, { scannedEvents: 600 });
    const group = new Group();
    group.push(
      ann,
      range(0, 1_000).map((at) => 2 * at),
    );
    const removed: number[] = [];
    const remove = () => group.write((cursors) => cursors.removeWaiting(ann, 2_000, removed));
    expect([remove(), remove(), removed.length]).toEqual([false, true, 1_000]);
    expect(group.count()).toBe(0);
  });

  it("name the longest of more cursors than a search examines", () => {
    lowerLimits(logLimits, { examinedCursors: 20 });
    const group = new Group();
    const keyOf = (length: number): Key => encodeKey(`${(length * 37) % 100}`);
    for (const length of range(1, 100)) group.push(keyOf(length), range(0, length));
    expect(readLargestCursors(group, 10)).toEqual(
      range(0, 10).map((at) => ({ key: keyOf(99 - at), count: 99 - at })),
    );
  });
});
