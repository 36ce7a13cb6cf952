import { BufferPool, concatBytes } from "@mosaik/primitives/internal";
import { frame, frameKinds } from "@mosaik/transport/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { EncodedPack } from "../items/outgoing-queue.ts";
import { PackWriter } from "./pack-writer.ts";
import { SendQueue } from "./send-queue.ts";

/** Writes items, cutting where the writer asks for it and after those whose number is in `cuts`. */
function write(
  items: readonly Uint8Array[],
  cuts: ReadonlySet<number>,
  bufferBytes = 64,
): EncodedPack[] {
  const writer = new PackWriter(new BufferPool([{ bytes: bufferBytes, freeMax: 4 }]));
  const packs: EncodedPack[] = [];
  const cut = (): void => {
    const pack = writer.takePack();
    if (pack !== undefined) packs.push(pack);
  };
  items.forEach((item, index) => {
    if (writer.isFullFor(item.byteLength)) cut();
    writer.append(item);
    if (cuts.has(index)) cut();
  });
  cut();
  return packs;
}

describe("a pack writer", () => {
  it("frames all items in order, wherever packs end", () => {
    const item = fc.uint8Array({ maxLength: 100 });
    fc.assert(
      fc.property(fc.array(item), fc.uniqueArray(fc.nat(20)), (items, cuts) => {
        const packs = write(items, new Set(cuts));
        const expected = items.map((bytes) => frame(frameKinds.data, bytes));
        expect(concatBytes(...packs.map((pack) => pack.frames))).toEqual(concatBytes(...expected));
        expect(packs.reduce((sum, pack) => sum + pack.items, 0)).toBe(items.length);
      }),
    );
  });

  it("never changes a pack that was taken", () => {
    const writer = new PackWriter(new BufferPool([{ bytes: 64, freeMax: 4 }]));
    writer.append(Uint8Array.of(1, 2));
    const pack = writer.takePack();
    const before = pack?.frames.slice();
    writer.append(Uint8Array.of(3, 4));
    writer.takePack();
    expect(pack?.frames).toEqual(before);
  });

  it("copies items, so that their buffers can be reused", () => {
    const writer = new PackWriter(new BufferPool([{ bytes: 64, freeMax: 4 }]));
    const item = Uint8Array.of(9, 9);
    writer.append(item);
    item.fill(0);
    expect(writer.takePack()?.frames.subarray(4)).toEqual(Uint8Array.of(9, 9));
  });

  it("stores a large item in its own buffer of exactly the framed size", () => {
    const [pack] = write([new Uint8Array(1000)], new Set());
    expect(pack?.frames.buffer.byteLength).toBe(1004);
  });

  it("has no pack without an item", () => {
    const writer = new PackWriter(new BufferPool([{ bytes: 64, freeMax: 4 }]));
    expect(writer.takePack()).toBeUndefined();
    writer.append(new Uint8Array(0));
    expect(writer.takePack()?.items).toBe(1);
    expect(writer.takePack()).toBeUndefined();
  });

  it("uses buffers again, but none that a queue or a link still reads", { tags: "slow" }, () => {
    const step = fc.record({
      item: fc.uint8Array({ minLength: 20, maxLength: 40 }),
      takes: fc.subarray([0, 0, 1, 1]), // the queues that a link reads now
      sent: fc.array(fc.nat(5), { maxLength: 4 }), // the writes that are done now
    });
    let buffers = 0;
    let packs = 0;
    fc.assert(
      fc.property(fc.array(step, { minLength: 10, maxLength: 60 }), (steps) => {
        const writer = new PackWriter(new BufferPool([{ bytes: 64, freeMax: 4 }]));
        const lag = { policy: "wait", maxItems: 1e9, maxBytes: 1e9 } as const;
        const queues = [0, 1].map(() => new SendQueue({ lag, windowBytes: 1e6, sequence: 0 }));
        const next = [0, 0];
        const writing: (() => void)[] = [];
        const seen = new Set<unknown>();
        steps.forEach(({ item, takes, sent }) => {
          if (writer.isFullFor(item.byteLength)) throw new Error("each item is taken at once");
          writer.append(item);
          const pack = writer.takePack();
          if (pack === undefined) throw new Error("there is an item");
          seen.add(pack.frames.buffer);
          for (const queue of queues) queue.push(pack);
          pack.buffer?.release();
          for (const at of takes) {
            const taken = queues[at]?.take();
            if (taken === undefined) continue;
            const number = next[at] ?? 0;
            next[at] = number + 1;
            const expected = frame(frameKinds.data, steps[number]?.item ?? item);
            writing.push(() => {
              expect(taken.frames).toEqual(expected); // still, when the link has written them
              taken.sent?.();
            });
          }
          for (const at of sent) for (const done of writing.splice(at, 1)) done();
        });
        for (const done of writing) done();
        buffers += seen.size;
        packs += steps.length;
      }),
      { numRuns: 300 },
    );
    expect(buffers).toBeLessThan(packs / 2);
  });
});
