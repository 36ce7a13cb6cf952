import { concatBytes } from "@mosaik/primitives/internal";
import {
  frame,
  frameHeaderBytes,
  frameKinds,
  frameLength,
  itemCost,
} from "@mosaik/transport/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { Lag } from "../items/outgoing-queue.ts";
import { hasSpace } from "./lag-policies.ts";
import { SendQueue } from "./send-queue.ts";

const unlimited: Lag = { policy: "wait", maxItems: 1e9, maxBytes: 1e9 };

/** A pack of items, each `size` bytes, that contain their own number. */
function pack(first: number, count: number, size = 4): { frames: Uint8Array; items: number } {
  const items = Array.from({ length: count }, (_, index) => {
    const payload = new Uint8Array(Math.max(4, size));
    new DataView(payload.buffer).setUint32(0, first + index);
    return frame(frameKinds.data, payload);
  });
  return { frames: concatBytes(...items), items: count };
}

/** The numbers in frames. */
function numbers(frames: Uint8Array): number[] {
  const found: number[] = [];
  for (let at = 0; at < frames.byteLength; at += frameHeaderBytes + frameLength(frames, at)) {
    found.push(new DataView(frames.buffer, frames.byteOffset + at + frameHeaderBytes).getUint32(0));
  }
  return found;
}

function queueOf(lag: Partial<Lag>, windowBytes = 1e6, sequence = 0): SendQueue {
  return new SendQueue({ lag: { ...unlimited, ...lag }, windowBytes, sequence });
}

describe("a send queue", () => {
  it("returns a whole pack without copying while there is credit", () => {
    const queue = queueOf({});
    const items = pack(0, 100);
    queue.push(items);
    expect(queue.take()?.frames).toBe(items.frames);
    expect([queue.items, queue.bytes, queue.position]).toEqual([100, 400, 100]);
    expect(queue.take()).toBeUndefined();
  });

  it("splits a pack where credit ends, and continues there", () => {
    const queue = queueOf({}, 10 * itemCost(4));
    queue.push(pack(0, 25));
    expect(numbers(queue.take()?.frames ?? new Uint8Array())).toEqual([...Array(10).keys()]);
    expect(queue.take()).toBeUndefined();
    expect(queue.addCredit(3 * itemCost(4))).toBe(true);
    expect(numbers(queue.take()?.frames ?? new Uint8Array())).toEqual([10, 11, 12]);
  });

  it("sends an item larger than the window once little is outstanding", () => {
    const queue = queueOf({}, 1024);
    queue.push(pack(0, 1, 900));
    queue.push(pack(1, 1, 5000));
    expect(queue.take()).toBeDefined();
    expect(queue.take()).toBeUndefined();
    queue.addCredit(itemCost(900));
    expect(numbers(queue.take()?.frames ?? new Uint8Array())).toEqual([1]);
  });

  it("drops the oldest items and returns their number before the next one", () => {
    const queue = queueOf({ policy: "drop-oldest", maxItems: 5 }, 1024);
    queue.push(pack(0, 28)); // 1,024 bytes of credit: 28 items of 36
    expect(queue.take()?.gap).toBe(0);
    queue.push(pack(28, 12));
    queue.trim();
    queue.push(pack(40, 3));
    queue.trim();
    expect(queue.take()).toBeUndefined(); // the gap waits for the item behind it
    queue.addCredit(28 * itemCost(4));
    const next = queue.take();
    expect([next?.gap, numbers(next?.frames ?? new Uint8Array())]).toEqual([10, [38, 39]]);
    const last = queue.take();
    expect([last?.gap, numbers(last?.frames ?? new Uint8Array())]).toEqual([0, [40, 41, 42]]);
    expect([queue.dropped, queue.items, queue.position]).toEqual([10, 33, 43]);
  });

  it("is over its limits with too many items or too many bytes", () => {
    const byItems = queueOf({ policy: "disconnect", maxItems: 5 });
    byItems.push(pack(0, 5));
    expect(byItems.isOverLimit).toBe(false);
    byItems.push(pack(5, 1));
    expect(byItems.isOverLimit).toBe(true);
    const byBytes = queueOf({ policy: "disconnect", maxBytes: 79 });
    byBytes.push(pack(0, 9));
    expect(byBytes.isOverLimit).toBe(false);
    byBytes.push(pack(9, 1));
    expect(byBytes.isOverLimit).toBe(true);
  });

  it("keeps the one item that is larger than all its limits", () => {
    const queue = queueOf({ maxBytes: 10 });
    queue.push(pack(0, 1, 100));
    queue.trim();
    expect([queue.isOverLimit, hasSpace(queue), queue.empty]).toEqual([false, false, false]);
  });

  it("accounts for every pushed item as sent, dropped or waiting", () => {
    const step = fc.oneof(
      fc.record({ kind: fc.constant("push" as const), items: fc.integer({ min: 1, max: 20 }) }),
      fc.record({ kind: fc.constant("take" as const), items: fc.constant(0) }),
      fc.record({ kind: fc.constant("credit" as const), items: fc.integer({ min: 1, max: 30 }) }),
    );
    const lag = fc.record({
      policy: fc.constantFrom("drop-oldest" as const, "wait" as const),
      maxItems: fc.integer({ min: 1, max: 40 }),
      maxBytes: fc.integer({ min: 1, max: 400 }),
    });
    fc.assert(
      fc.property(lag, fc.array(step, { maxLength: 80 }), (limits, steps) => {
        const queue = new SendQueue({ lag: limits, windowBytes: 1024, sequence: 7 });
        const seen: number[] = [];
        let pushed = 7;
        let expected = 7;
        let outstanding = 0;
        for (const { kind, items } of steps) {
          if (kind === "push") {
            queue.push(pack(pushed, items));
            pushed += items;
            if (limits.policy === "drop-oldest") queue.trim();
            const within = queue.itemsLeft >= 0 && queue.bytesLeft >= 0;
            if (limits.policy === "drop-oldest") {
              expect(within || pushed - queue.position === 1).toBe(true);
            }
          } else if (kind === "credit") {
            const back = Math.min(items, outstanding);
            if (back > 0) expect(queue.addCredit(back * itemCost(4))).toBe(true);
            outstanding -= back;
          } else {
            const next = queue.take();
            if (next === undefined) continue;
            expected += next.gap;
            for (const number of numbers(next.frames)) {
              expect(number).toBe(expected++);
              seen.push(number);
            }
            outstanding += numbers(next.frames).length;
          }
          expect(queue.items).toBe(seen.length);
          expect(queue.position).toBe(7 + queue.items + queue.dropped);
          expect(outstanding * itemCost(4)).toBeLessThanOrEqual(1024);
        }
        expect(queue.empty).toBe(queue.position === pushed);
      }),
    );
  });
});

it("a queue of selected items says where items were left out", () => {
  const queue = queueOf({ policy: "drop-oldest", maxItems: 3 });
  queue.push({ ...pack(0, 0), selected: { before: [], after: 4 } });
  queue.push({ ...pack(0, 3), selected: { before: [1, 0, 2], after: 5 } });
  expect([queue.position, queue.filtered]).toEqual([4, 4]);
  expect(queue.take()?.runs).toEqual([5, 0, 2, 2, 0, 1]);
  expect([queue.position, queue.filtered, queue.items]).toEqual([15, 12, 3]);
  queue.push({ ...pack(3, 4), selected: { before: [0, 3, 0, 0], after: 0 } });
  queue.push({ ...pack(0, 0), selected: { before: [], after: 2 } });
  queue.trim();
  expect([queue.dropped, queue.take()?.runs]).toEqual([1, [8, 1, 3]]);
  expect([queue.position, queue.takeSkipped(), queue.takeSkipped()]).toEqual([24, 2, 0]);
});
