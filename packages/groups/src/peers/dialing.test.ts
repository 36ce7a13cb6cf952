import { type PeerId, seededRandom } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { bondLimits } from "../config.ts";
import { BondDialer } from "./dialing.ts";

const peer = (digit: string): PeerId => digit.repeat(64) as PeerId; // any 64 digits
const plan = (me = peer("5")): BondDialer => new BondDialer(me, seededRandom(1));

describe("a dial plan", () => {
  it("dials peers with higher ids at once, others a little later, and itself never", () => {
    const one = plan();
    one.wanted([peer("5"), peer("9"), peer("1")], 0);
    expect(one.due(0)).toEqual([peer("9")]);
    expect(one.nextMs).toBe(bondLimits.dialDeferMs);
    expect(one.due(bondLimits.dialDeferMs)).toEqual([peer("1")]);
    expect(one.nextMs).toBe(Number.POSITIVE_INFINITY);
  });

  it("repeats failed dials with growing waits, up to a limit", () => {
    const one = plan();
    one.wanted([peer("9")], 0);
    let now = 0;
    const waits: number[] = [];
    for (let attempt = 0; attempt < 12; attempt++) {
      expect(one.due(now)).toEqual([peer("9")]);
      one.failed(peer("9"), now);
      waits.push(one.nextMs - now);
      now = one.nextMs;
    }
    expect(waits[0]).toBeLessThanOrEqual(bondLimits.backoff.firstMs);
    expect(Math.max(...waits)).toBeLessThanOrEqual(bondLimits.backoff.longestMs);
    expect(waits.at(-1)).toBeGreaterThanOrEqual(bondLimits.backoff.longestMs / 2);
  });

  it("dials again soon after a bond is lost, also if dials failed before", () => {
    const one = plan();
    one.wanted([peer("9")], 0);
    for (let now = 0; now < 100_000; now = one.nextMs) {
      one.due(now);
      one.failed(peer("9"), now);
    }
    one.due(200_000);
    one.bonded(peer("9"), 200_000);
    expect(one.nextMs).toBe(Number.POSITIVE_INFINITY);
    one.lost(peer("9"), 300_000);
    expect(one.due(300_000)).toEqual([peer("9")]);
  });

  it("keeps exactly one of two simultaneous dials", () => {
    const [low, high] = [plan(peer("1")), plan(peer("9"))];
    low.wanted([peer("9")], 0);
    high.wanted([peer("1")], 0);
    low.due(1_000);
    high.due(1_000);
    expect(low.prefersOwn(peer("9"))).toBe(true);
    expect(high.prefersOwn(peer("1"))).toBe(false);
  });

  it("bans a peer for ten minutes after five violations, also if bonds were established in between", () => {
    const one = plan();
    for (let count = 1; count < bondLimits.failuresMax; count++) {
      expect(one.violated(peer("9"), count)).toBe(false);
      one.bonded(peer("9"), count);
      one.lost(peer("9"), count);
    }
    expect(one.isBanned(peer("9"), 10)).toBe(false);
    expect(one.violated(peer("9"), 10)).toBe(true);
    expect(one.isBanned(peer("9"), 10 + bondLimits.banMs - 1)).toBe(true);
    one.wanted([peer("9")], 20);
    expect(one.due(1_000)).toEqual([]);
    expect(one.isBanned(peer("9"), 10 + bondLimits.banMs)).toBe(false);
    expect(one.due(10 + bondLimits.banMs)).toEqual([peer("9")]);
  });

  it("does not count old violations", () => {
    const one = plan();
    for (let count = 0; count < 3 * bondLimits.failuresMax; count++) {
      const nowMs = (count * bondLimits.failuresWithinMs) / (bondLimits.failuresMax - 2);
      expect(one.violated(peer("9"), nowMs)).toBe(false);
    }
  });

  it("forgets peers that are no longer wanted, except those with violations", () => {
    const one = plan();
    one.wanted([peer("9")], 0);
    one.violated(peer("8"), 0);
    one.wanted([], 1);
    expect(one.due(1_000)).toEqual([]);
    for (let count = 1; count < bondLimits.failuresMax; count++) one.violated(peer("8"), 2);
    expect(one.isBanned(peer("8"), 3)).toBe(true);
  });

  it("keeps space for members, however many other peers violate the protocol", () => {
    const one = plan(peer("0"));
    for (let at = 0; at < 2 * bondLimits.peersMax; at++) {
      one.violated(`${at + 10_000}`.padEnd(64, "b") as PeerId, at); // as above
    }
    one.wanted([peer("9")], 5_000);
    expect(one.due(5_000)).toEqual([peer("9")]);
  });

  it("lets an observer dial the members with the lowest scores", () => {
    const one = new BondDialer(peer("5"), seededRandom(1), true);
    one.wanted(["1", "2", "3", "4", "6"].map(peer), 0);
    const scores = new Map([peer("6"), peer("3"), peer("1")].map((each, at) => [each, at]));
    expect(one.due(0, (each) => scores.get(each) ?? 9)).toEqual([peer("6"), peer("3")]);
    expect(one.ready(0).sort()).toEqual(["1", "2", "4"].map(peer));
  });

  it("limits the number of concurrent dials", () => {
    const one = plan(peer("0"));
    one.wanted(
      Array.from({ length: 40 }, (_, at) => `${at + 10}`.padEnd(64, "a") as PeerId), // as above
      0,
    );
    expect(one.due(0).length).toBe(bondLimits.dialsMax);
    expect(one.due(0).length).toBe(0);
  });
});
