import fc from "fast-check";
import { expect, test } from "vitest";
import { TokenBucket } from "./token-bucket.ts";

test("a burst is allowed, then as many as the rate says", () => {
  const limit = new TokenBucket({ perSecond: 10, burst: 3, nowMs: 0 });
  expect([1, 2, 3, 4].map(() => limit.take(0))).toEqual([true, true, true, false]);
  expect([limit.take(99), limit.take(100), limit.take(100)]).toEqual([false, true, false]);
});

test("in no time more are allowed than the burst and the rate", () => {
  fc.assert(
    fc.property(fc.array(fc.nat(500), { minLength: 1, maxLength: 200 }), (pausesMs) => {
      const limit = new TokenBucket({ perSecond: 10, burst: 3, nowMs: 0 });
      let nowMs = 0;
      let taken = 0;
      for (const pauseMs of pausesMs) {
        nowMs += pauseMs;
        if (limit.take(nowMs)) taken += 1;
      }
      expect(taken).toBeLessThanOrEqual(3 + nowMs / 100 + 1e-6);
    }),
  );
});

test("a debt is paid off before anything else may pass", () => {
  const bucket = new TokenBucket({ perSecond: 1_000, burst: 100, nowMs: 0 });
  bucket.spend(60_000, 600); // the idle minute has earned no more than the burst
  expect(bucket.available(60_000)).toBe(-500);
  expect([bucket.waitMs(60_000), bucket.waitMs(60_000, 50)]).toEqual([500, 550]);
  expect([bucket.take(60_500), bucket.take(60_501)]).toEqual([false, true]);
});

test("spending whenever there is no debt exceeds the rate by at most the burst and one item", () => {
  fc.assert(
    fc.property(fc.array(fc.record({ idleMs: fc.nat(300), cost: fc.nat(40) })), (requests) => {
      const bucket = new TokenBucket({ perSecond: 20, burst: 20, nowMs: 0 });
      let nowMs = 0;
      let spent = 0;
      for (const { idleMs, cost } of requests) {
        nowMs += idleMs;
        if (bucket.waitMs(nowMs) > 0) continue;
        expect(spent).toBeLessThanOrEqual(20 + nowMs / 50 + 1e-6);
        bucket.spend(nowMs, cost);
        spent += cost;
      }
    }),
  );
});

test("waiting ends, however the numbers are rounded", () => {
  fc.assert(
    fc.property(fc.double({ min: 1e-9, max: 40, noNaN: true }), fc.nat(1e9), (cost, startMs) => {
      const bucket = new TokenBucket({ perSecond: 20, burst: 0, nowMs: startMs });
      bucket.spend(startMs, cost);
      let nowMs = startMs;
      for (let waits = 1; bucket.waitMs(nowMs) > 0; waits++) {
        expect(waits).toBeLessThanOrEqual(2);
        nowMs += bucket.waitMs(nowMs);
      }
    }),
  );
});

test("an earlier time neither costs tokens nor earns them twice", () => {
  const bucket = new TokenBucket({ perSecond: 1_000, burst: 100, nowMs: 50 });
  bucket.spend(50, 100);
  expect([bucket.available(0), bucket.available(60)]).toEqual([0, 10]);
});

test("a rate that would never refill the bucket is refused", () => {
  expect(() => new TokenBucket({ perSecond: 0, burst: 1, nowMs: 0 })).toThrow(
    "perSecond must be above 0, got 0",
  );
});
