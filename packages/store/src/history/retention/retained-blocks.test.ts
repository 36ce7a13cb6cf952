import type { PeerId } from "@mosaik/primitives";
import { frame, frameKinds } from "@mosaik/transport/advanced";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { blockBytesMax, blockOpenMs } from "../config.ts";
import { offsetOf, type VersionedFrames } from "../frames.ts";
import {
  addDropped,
  type DroppedItems,
  endOfOlder,
  type HistoryLimits,
  RetainedBlocks,
} from "./retained-blocks.ts";

const a = "a" as PeerId;

/** Items of a size that contain their sequences. */
function numbered(from: number, items: number, bytes = 8): VersionedFrames {
  const frames = Array.from({ length: items }, (_, index) => {
    const item = new Uint8Array(bytes);
    new DataView(item.buffer).setUint32(0, from + index);
    return frame(frameKinds.data, item);
  });
  return { frames: Uint8Array.from(frames.flatMap((each) => [...each])), items, version: 1 };
}

/** The sequences in the retained items of a run; `null` for each gap. */
function read(blocks: RetainedBlocks, producer: PeerId, incarnation: string): (number | null)[] {
  const numbers: (number | null)[] = [];
  let sequence = 0;
  for (;;) {
    const found = blocks.find(producer, { incarnation, sequence });
    if (found.kind === "end") return numbers;
    if (found.kind === "gap") {
      numbers.push(null);
      sequence = found.until;
      continue;
    }
    const { frames = new Uint8Array(), sequence: first, items } = found.block;
    for (let index = sequence - first; index < items; index++) {
      const view = new DataView(frames.buffer, frames.byteOffset + offsetOf(frames, index) + 4);
      numbers.push(view.getUint32(0));
    }
    sequence = found.block.end;
  }
}

const unlimited: HistoryLimits = { items: 1e9, bytes: 1e12, ageMs: Number.POSITIVE_INFINITY };

describe("retained blocks", () => {
  it("contain all items in order, and gaps for those that were never added", () => {
    const runs = fc.array(fc.tuple(fc.nat(3), fc.integer({ min: 1, max: 40 }), fc.nat(3_000)), {
      maxLength: 30,
    });
    fc.assert(
      fc.property(runs, (parts) => {
        const blocks = new RetainedBlocks(unlimited);
        const expected: (number | null)[] = [];
        let sequence = 0;
        let now = 0;
        for (const [skipped, items, ms] of parts) {
          if (skipped > 0) expected.push(null);
          sequence += skipped;
          now += ms;
          blocks.append(a, { incarnation: "1", sequence }, numbered(sequence, items), now);
          for (let index = 0; index < items; index++) expected.push(sequence + index);
          sequence += items;
        }
        expect(read(blocks, a, "1")).toEqual(expected);
      }),
    );
  });

  it("contain each item once", () => {
    const blocks = new RetainedBlocks(unlimited);
    blocks.append(a, { incarnation: "1", sequence: 0 }, numbered(0, 5), 0);
    blocks.append(a, { incarnation: "1", sequence: 2 }, numbered(2, 6), 0);
    blocks.append(a, { incarnation: "1", sequence: 1 }, numbered(1, 3), 0);
    expect(read(blocks, a, "1")).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
    expect(blocks.items).toBe(8);
  });

  it("never exceed their limits, and drop the oldest items, at most an eighth too many", () => {
    const limits = fc.record({
      items: fc.integer({ min: 1, max: 400 }),
      bytes: fc.integer({ min: 40, max: 20_000 }),
      ageMs: fc.integer({ min: 1, max: 10_000 }),
    });
    const appends = fc.array(
      fc.record({
        producer: fc.constantFrom("a", "b"),
        items: fc.integer({ min: 1, max: 60 }),
        bytes: fc.integer({ min: 4, max: 200 }),
        ms: fc.nat(700),
      }),
      { maxLength: 40 },
    );
    fc.assert(
      fc.property(limits, appends, (limit, all) => {
        const blocks = new RetainedBlocks(limit);
        const ends = new Map<PeerId, number>();
        const firsts = new Map<PeerId, number>();
        let now = 0;
        for (const { producer, items, bytes, ms } of all) {
          const id = producer as PeerId;
          now += ms;
          blocks.expire(now);
          const before = blocks.items;
          const sequence = ends.get(id) ?? 0;
          blocks.append(id, { incarnation: "1", sequence }, numbered(sequence, items, bytes), now);
          ends.set(id, sequence + items);
          expect(blocks.items).toBeLessThanOrEqual(limit.items);
          expect(blocks.bytes).toBeLessThanOrEqual(limit.bytes);
          const hasDropped = blocks.items < before + items;
          const isFull =
            blocks.items >= limit.items - Math.max(1, limit.items / 8) ||
            blocks.bytes >= limit.bytes - Math.max(204, limit.bytes / 8);
          expect(hasDropped ? isFull : true).toBe(true);
          for (const { producer: of, first, end } of blocks.runs()) {
            expect(end).toBe(ends.get(of));
            expect(first).toBeGreaterThanOrEqual(firsts.get(of) ?? 0);
            firsts.set(of, first);
          }
        }
        blocks.expire(now + limit.ageMs + 1);
        expect(blocks.items).toBe(0);
      }),
    );
  });

  it("are sealed when they are full or were open for long enough", () => {
    const sealed: number[] = [];
    const blocks = new RetainedBlocks(unlimited, {
      sealed: ({ items }) => void sealed.push(items),
    });
    blocks.append(a, { incarnation: "1", sequence: 0 }, numbered(0, 2), 0);
    blocks.append(a, { incarnation: "1", sequence: 2 }, numbered(2, 2), blockOpenMs - 1);
    expect(sealed).toEqual([]);
    blocks.seal(blockOpenMs);
    expect(sealed).toEqual([4]);
    blocks.append(a, { incarnation: "1", sequence: 4 }, numbered(4, 1, blockBytesMax), 2_000);
    blocks.append(a, { incarnation: "1", sequence: 5 }, numbered(5, 1), 2_000);
    expect(sealed).toEqual([4, 1]);
    blocks.seal(2_000, "all");
    expect(sealed).toEqual([4, 1, 1]);
  });

  it("find the first item since a time", () => {
    const blocks = new RetainedBlocks(unlimited);
    for (let n = 0; n < 5; n++) {
      blocks.append(a, { incarnation: "1", sequence: n }, numbered(n, 1), n * 2_000);
    }
    expect(blocks.runs(3_000)).toEqual([
      { producer: a, incarnation: "1", first: 0, end: 5, since: 2, older: 2 },
    ]);
    expect(blocks.runs(9_000)[0]).not.toHaveProperty("since");
    expect(blocks.runs(9_000)[0]).toMatchObject({ older: 5 });
  });

  it("know the ages of dropped items, but not of items that were never added", () => {
    const blocks = new RetainedBlocks({ ...unlimited, items: 4 });
    for (let n = 10; n < 20; n++) {
      blocks.append(a, { incarnation: "1", sequence: n }, numbered(n, 1), n * 2_000);
    }
    const of = (sinceMs: number) => blocks.runs(sinceMs)[0];
    expect(of(36_000)).toMatchObject({ first: 16, since: 18, older: 18 });
    expect(of(28_000)).toMatchObject({ first: 16, since: 16, older: 14 });
    expect(of(20_000)).toMatchObject({ first: 16, since: 16, older: 0 });
  });

  it("know the ages of dropped items of a run without blocks", () => {
    const blocks = new RetainedBlocks({ ...unlimited, ageMs: 1_000 });
    for (let n = 0; n < 5; n++) {
      blocks.append(a, { incarnation: "1", sequence: n }, numbered(n, 1), n * 2_000);
    }
    blocks.expire(60_000);
    expect(blocks.runs(3_000)).toEqual([
      { producer: a, incarnation: "1", first: 5, end: 5, older: 2 },
    ]);
  });

  it("have a gap in place of a removed block", () => {
    const blocks = new RetainedBlocks(unlimited);
    for (let n = 0; n < 3; n++) {
      blocks.append(a, { incarnation: "1", sequence: n }, numbered(n, 1), n * 2_000);
    }
    const found = blocks.find(a, { incarnation: "1", sequence: 1 });
    if (found.kind === "block") blocks.remove(found.block);
    expect(read(blocks, a, "1")).toEqual([0, null, 2]);
    expect(blocks.items).toBe(2);
  });

  it("know the end of a run without blocks", () => {
    const blocks = new RetainedBlocks({ ...unlimited, items: 4 });
    blocks.append(a, { incarnation: "1", sequence: 0 }, numbered(0, 4), 0);
    blocks.append(a, { incarnation: "2", sequence: 0 }, numbered(0, 4), 0);
    expect(blocks.runs()).toEqual([
      { producer: a, incarnation: "1", first: 4, end: 4 },
      { producer: a, incarnation: "2", first: 0, end: 4 },
    ]);
    expect(blocks.ends).toEqual(new Map([[a, { incarnation: "2", sequence: 4 }]]));
  });
});

function addAll(all: readonly DroppedItems[]): DroppedItems[] {
  return all.reduce<DroppedItems[]>((entries, entry) => addDropped(entries, entry), []);
}

describe("the ages of dropped items", () => {
  it("never make an item older than it is, even if the clock was set back", () => {
    const drops = fc.array(fc.tuple(fc.integer({ min: 1, max: 99 }), fc.nat(1_000)), {
      maxLength: 200,
    });
    fc.assert(
      fc.property(drops, fc.nat(1_000), (all, sinceMs) => {
        let end = 0;
        const entries = all.map(([items, toMs]) => {
          end += items;
          return { end, toMs };
        });
        const older = endOfOlder(addAll(entries), sinceMs);
        expect(older).toBeLessThanOrEqual(endOfOlder(entries, sinceMs));
      }),
    );
  });

  it("are exact to a block and an eighth of the items that were dropped since", () => {
    const entries = Array.from({ length: 5_000 }, (_, n) => ({ end: (n + 1) * 10, toMs: n }));
    const kept = addAll(entries);
    for (let sinceMs = 0; sinceMs < 5_000; sinceMs++) {
      const gone = 50_000 - endOfOlder(entries, sinceMs);
      const told = 50_000 - endOfOlder(kept, sinceMs);
      expect(told).toBeLessThanOrEqual(gone * 1.125 + 10);
    }
  });

  it("need few entries, however much was dropped", () => {
    const entries = Array.from({ length: 200_000 }, (_, n) => ({ end: (n + 1) * 1_000, toMs: n }));
    expect(addAll(entries).length).toBeLessThan(200);
  });
});
