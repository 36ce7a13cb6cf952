import { describe, expect, it } from "vitest";
import { packBytes } from "../config.ts";
import type { LaggingConsumer, LagPolicy } from "../items/outgoing-queue.ts";
import { hasSpace, holdsUp, spaceLeft } from "./lag-policies.ts";

const itemsMax = 100;
const bytesMax = 1_000_000;
const unlimited = { itemsLeft: Infinity, bytesLeft: Infinity };

/** Creates consumers with one policy, by the items and bytes that wait for them. */
const withPolicy =
  (
    policy: LagPolicy,
    { isPaced = false, isStarving = false, hasRead = false, isStuck = false } = {},
  ) =>
  (items: number, bytes = 0): LaggingConsumer => {
    const space = { itemsLeft: itemsMax - items, bytesLeft: bytesMax - bytes };
    const queue = { policy, ...space, isStarving };
    return { queue: { ...queue, waiting: { items, bytes } }, isPaced, hasRead, isStuck };
  };
const waiting = withPolicy("wait");
const consumer = withPolicy("disconnect");
const starving = withPolicy("disconnect", { isStarving: true });
const paced = withPolicy("disconnect", { isPaced: true });
const dropping = withPolicy("drop-oldest");
const space = (...consumers: LaggingConsumer[]) => spaceLeft(consumers, true);

describe("the space of a producer", () => {
  it("is unlimited without consumers, and with those that drop items", () => {
    expect([space(), space(dropping(105))]).toEqual([unlimited, unlimited]);
  });

  it("follows the slowest consumer with `wait`, in items and in bytes", () => {
    expect(space(waiting(95, 20), consumer(1), dropping(99), waiting(91, 600_000))).toEqual({
      itemsLeft: 5,
      bytesLeft: 400_000,
    });
  });

  it("ends where a queue with `disconnect` is half full, however empty the others are", () => {
    expect(space(consumer(47, 10), consumer(0, 100_000))).toEqual({
      itemsLeft: 3,
      bytesLeft: 400_000,
    });
    for (const other of [consumer(0), dropping(0), waiting(0)]) {
      expect(hasSpace(space(consumer(50), other))).toBe(false);
      expect(hasSpace(space(consumer(1, 500_000), other))).toBe(false);
    }
  });

  it("is one more pack for a consumer that runs out of items, within half of its own queue", () => {
    expect(space(consumer(100), starving(10))).toEqual({ itemsLeft: 40, bytesLeft: packBytes });
    expect(hasSpace(space(consumer(100), starving(50)))).toBe(false);
    const latest = withPolicy("latest", { isStarving: true });
    expect(space(consumer(100), latest(100))).toEqual({ ...unlimited, bytesLeft: packBytes });
  });

  it("is half of the queues of those that read, if only stuck ones are behind", () => {
    const stuck = withPolicy("disconnect", { isStuck: true });
    const reader = withPolicy("disconnect", { hasRead: true });
    expect(space(stuck(100), reader(10), consumer(20)).itemsLeft).toBe(30);
    expect(hasSpace(space(stuck(100), reader(10), consumer(50)))).toBe(false);
    expect(hasSpace(space(stuck(50), consumer(0)))).toBe(false);
  });

  it("never overfills the queue of a consumer with `wait`, or of one that its own limit delays", () => {
    expect(space(waiting(98), consumer(60), starving(0)).itemsLeft).toBe(2);
    expect(space(paced(98), starving(0)).itemsLeft).toBe(2);
  });

  it("does not depend on consumers with `disconnect` if it does not wait for them", () => {
    expect(spaceLeft([consumer(100)], false)).toEqual(unlimited);
  });
});

describe("a consumer", () => {
  it("holds the producer up from half of its limits on", () => {
    const all = [consumer(49), consumer(50), paced(50), dropping(100), waiting(100)];
    expect(all.map(holdsUp)).toEqual([false, true, false, false, false]);
  });
});
