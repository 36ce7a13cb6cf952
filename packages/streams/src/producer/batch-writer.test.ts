import { BufferPool, concatBytes } from "@mosaik/primitives/internal";
import { frame, frameKinds } from "@mosaik/transport/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { BatchWriter } from "./batch-writer.ts";
import type { EncodedBatch } from "./outgoing-queue.ts";
import { SendQueue } from "./send-queue.ts";

/** Writes items, cutting where the writer asks for it and after those whose number is in `cuts`. */
function write(
  items: readonly Uint8Array[],
  cuts: ReadonlySet<number>,
  bufferBytes = 64,
): EncodedBatch[] {
  const writer = new BatchWriter(new BufferPool([{ bytes: bufferBytes, freeMax: 4 }]));
  const batches: EncodedBatch[] = [];
  const cut = (): void => {
    const batch = writer.takeBatch();
    if (batch !== undefined) batches.push(batch);
  };
  items.forEach((item, index) => {
    if (writer.isFullFor(item.byteLength)) cut();
    writer.append(item);
    if (cuts.has(index)) cut();
  });
  cut();
  return batches;
}

describe("a batch writer", () => {
  it("frames all items in order, wherever batches end", () => {
    const item = fc.uint8Array({ maxLength: 100 });
    fc.assert(
      fc.property(fc.array(item), fc.uniqueArray(fc.nat(20)), (items, cuts) => {
        const batches = write(items, new Set(cuts));
        const expected = items.map((bytes) => frame(frameKinds.data, bytes));
        expect(concatBytes(...batches.map((batch) => batch.frames))).toEqual(
          concatBytes(...expected),
        );
        expect(batches.reduce((sum, batch) => sum + batch.items, 0)).toBe(items.length);
      }),
    );
  });

  it("never changes a batch that was taken", () => {
    const writer = new BatchWriter(new BufferPool([{ bytes: 64, freeMax: 4 }]));
    writer.append(Uint8Array.of(1, 2));
    const batch = writer.takeBatch();
    const before = batch?.frames.slice();
    writer.append(Uint8Array.of(3, 4));
    writer.takeBatch();
    expect(batch?.frames).toEqual(before);
  });

  it("copies items, so that their buffers can be reused", () => {
    const writer = new BatchWriter(new BufferPool([{ bytes: 64, freeMax: 4 }]));
    const item = Uint8Array.of(9, 9);
    writer.append(item);
    item.fill(0);
    expect(writer.takeBatch()?.frames.subarray(4)).toEqual(Uint8Array.of(9, 9));
  });

  it("stores a large item in its own buffer of exactly the framed size", () => {
    const [batch] = write([new Uint8Array(1000)], new Set());
    expect(batch?.frames.buffer.byteLength).toBe(1004);
  });

  it("has no batch without an item", () => {
    const writer = new BatchWriter(new BufferPool([{ bytes: 64, freeMax: 4 }]));
    expect(writer.takeBatch()).toBeUndefined();
    writer.append(new Uint8Array(0));
    expect(writer.takeBatch()?.items).toBe(1);
    expect(writer.takeBatch()).toBeUndefined();
  });

  it("uses buffers again, but none that a queue or a link still reads", { tags: "slow" }, () => {
    const step = fc.record({
      item: fc.uint8Array({ minLength: 20, maxLength: 40 }),
      takes: fc.subarray([0, 0, 1, 1]), // the queues that a link reads now
      sent: fc.array(fc.nat(5), { maxLength: 4 }), // the writes that are done now
    });
    let buffers = 0;
    let batches = 0;
    fc.assert(
      fc.property(fc.array(step, { minLength: 10, maxLength: 60 }), (steps) => {
        const writer = new BatchWriter(new BufferPool([{ bytes: 64, freeMax: 4 }]));
        const lag = { policy: "wait", maxItems: 1e9, maxBytes: 1e9 } as const;
        const queues = [0, 1].map(() => new SendQueue({ lag, windowBytes: 1e6, sequence: 0 }));
        const next = [0, 0];
        const writing: (() => void)[] = [];
        const seen = new Set<unknown>();
        steps.forEach(({ item, takes, sent }) => {
          if (writer.isFullFor(item.byteLength)) throw new Error("each item is taken at once");
          writer.append(item);
          const batch = writer.takeBatch();
          if (batch === undefined) throw new Error("there is an item");
          seen.add(batch.frames.buffer);
          for (const queue of queues) queue.push(batch);
          batch.buffer?.release();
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
        batches += steps.length;
      }),
      { numRuns: 300 },
    );
    expect(buffers).toBeLessThan(batches / 2);
  });
});
