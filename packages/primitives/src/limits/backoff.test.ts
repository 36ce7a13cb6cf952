import fc from "fast-check";
import { expect, test } from "vitest";
import { seededRandom } from "../random.ts";
import { backoffMs } from "./backoff.ts";

const policy = { firstMs: 100, longestMs: 1_000 };

test("the delay grows by the factor with each failure, up to the longest delay", () => {
  const delays = (factor: number): number[] =>
    [0, 1, 2, 3, 4, 5].map((failures) => backoffMs({ ...policy, factor }, failures, "no-jitter"));
  expect(delays(2)).toEqual([100, 100, 200, 400, 800, 1_000]);
  expect(delays(3)).toEqual([100, 100, 300, 900, 1_000, 1_000]);
});

test("jitter takes off up to half of the delay, or the given fraction", () => {
  fc.assert(
    fc.property(fc.nat(10), fc.integer(), (failures, seed) => {
      const fullMs = backoffMs(policy, failures, "no-jitter");
      const share = backoffMs(policy, failures, seededRandom(seed)) / fullMs;
      expect(share).toBeGreaterThan(0.5);
      expect(share).toBeLessThanOrEqual(1);
      const gentle = backoffMs({ ...policy, jitter: 0.1 }, failures, seededRandom(seed)) / fullMs;
      expect(1 - gentle).toBeCloseTo((1 - share) / 5);
    }),
  );
});

test("nodes that have all reached the longest delay still retry at different times", () => {
  const delays = Array.from({ length: 100 }, (_, seed) =>
    backoffMs(policy, 50, seededRandom(seed)),
  );
  expect(new Set(delays).size).toBe(100);
  expect(Math.max(...delays) - Math.min(...delays)).toBeGreaterThan(450);
});

test("the delay stays a number after any number of failures", () => {
  expect(backoffMs(policy, 1e9, "no-jitter")).toBe(1_000);
  expect(backoffMs({ firstMs: 0, longestMs: 1_000 }, 1e9, "no-jitter")).toBe(0);
});
