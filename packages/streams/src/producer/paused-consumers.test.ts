import { concatBytes, SharedBuffer } from "@mosaik/primitives";
import { frame, frameKinds, itemCost } from "@mosaik/transport/advanced";
import fc from "fast-check";
import { expect, it } from "vitest";
import type { Lag, OutgoingQueue } from "./outgoing-queue.ts";
import { type PausableStream, PausedConsumers } from "./paused-consumers.ts";
import { SendQueue } from "./send-queue.ts";

const itemBytes = 8;
const windowItems = 4;

/** A batch whose items have their own number. */
function batchOf(first: number, items: number): { frames: Uint8Array; items: number } {
  const frames = Array.from({ length: items }, (_, index) =>
    frame(frameKinds.data, new Uint8Array(new Float64Array([first + index]).buffer)),
  );
  return { frames: concatBytes(...frames), items };
}

function streamOf(lag: Lag): PausableStream {
  const windowBytes = windowItems * itemCost(itemBytes);
  const queue = new SendQueue({ lag, windowBytes, sequence: 0 });
  return { queue, isPlain: true, flushesWithoutCredit: 0 };
}

/** Takes all that may be sent. */
function takeAll(queue: OutgoingQueue): unknown[] {
  const all: unknown[] = [];
  for (let next = queue.take(); next; next = queue.take()) all.push([next.gap, [...next.frames]]);
  return all;
}

function figuresOf(queue: OutgoingQueue): unknown {
  const { items, bytes, dropped, position, waiting, itemsLeft, bytesLeft, outstanding } = queue;
  return { items, bytes, dropped, position, waiting, itemsLeft, bytesLeft, outstanding };
}

const consumer = fc.nat({ max: 3 });
const operation = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant("push" as const),
      items: fc.integer({ min: 1, max: 9 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("pause" as const), consumer }) },
  fc.record({
    kind: fc.constant("read" as const),
    consumer,
    items: fc.integer({ min: 1, max: windowItems }),
  }),
);

it("paused consumers get the same items, gaps and figures as others", () => {
  const limits = fc.record({
    itemsMax: fc.integer({ min: 1, max: 40 }),
    bytesMax: fc.integer({ min: 1, max: 500 }),
  });
  fc.assert(
    fc.property(limits, fc.array(operation, { maxLength: 80 }), (limit, operations) => {
      const policies = ["drop-oldest", "drop-oldest", "disconnect", "disconnect"] as const;
      const streams = policies.map((policy) => streamOf({ ...limit, policy }));
      const others = policies.map((policy) => streamOf({ ...limit, policy }));
      const active = new Set(streams);
      let lost = 0;
      const paused = new PausedConsumers<PausableStream>(
        { ...limit, policy: "disconnect" },
        { onResume: (stream) => active.add(stream), onLost: (items) => (lost += items) },
      );
      let sequence = 0;
      for (const each of operations) {
        if (each.kind === "push") {
          const batch = batchOf(sequence, each.items);
          sequence += each.items;
          for (const { queue } of [...active, ...others]) queue.push(batch);
          paused.push(batch);
          for (const { queue } of [...active, ...others]) {
            const before = queue.dropped;
            if (queue.policy === "drop-oldest") queue.trim();
            if (!others.some((other) => other.queue === queue)) lost += queue.dropped - before;
          }
        } else if (each.kind === "pause") {
          const stream = streams[each.consumer];
          const isWaiting = stream !== undefined && active.has(stream) && !stream.queue.empty;
          if (isWaiting && !stream.queue.ready && paused.add(stream)) active.delete(stream);
        } else {
          const pair = [streams[each.consumer], others[each.consumer]];
          const [got, expected] = pair.map((stream) => {
            const cost = Math.min(each.items * itemCost(itemBytes), stream?.queue.outstanding ?? 0);
            stream?.queue.addCredit(cost);
            return stream && takeAll(stream.queue);
          });
          expect(got).toEqual(expected);
        }
        expect(streams.map(({ queue }) => figuresOf(queue))).toEqual(
          others.map(({ queue }) => figuresOf(queue)),
        );
      }
      paused.countLost();
      expect(lost).toBe(others.reduce((sum, { queue }) => sum + queue.dropped, 0));
      paused.resumeAll();
      expect(active.size).toBe(streams.length);
      expect(paused.size).toBe(0);
    }),
  );
});

it("a batch costs the same however many consumers are paused", () => {
  const lag = { policy: "drop-oldest", itemsMax: 10, bytesMax: 1_000 } as const;
  const paused = new PausedConsumers<PausableStream>(lag, { onResume: () => {}, onLost: () => {} });
  for (let count = 0; count < 1_000; count++) {
    const stream = streamOf(lag);
    stream.queue.push(batchOf(0, 1));
    paused.add(stream);
  }
  let isFree = false;
  let holds = 0;
  class CountedBuffer extends SharedBuffer {
    override hold(): void {
      holds++;
      super.hold();
    }
  }
  const buffer = new CountedBuffer(new Uint8Array(0), () => {
    isFree = true;
  });
  paused.push({ ...batchOf(1, 1), buffer });
  buffer.release();
  expect([holds, isFree]).toEqual([1, false]);
  paused.push(batchOf(2, 10)); // within the limits there is no room for the first ones
  expect(isFree).toBe(true);
});
