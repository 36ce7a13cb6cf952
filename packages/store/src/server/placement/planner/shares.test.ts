import fc from "fast-check";
import { expect, test } from "vitest";
import { neededBytes, shareQuota } from "./shares.ts";

const needing = (...needs: number[]) =>
  needs.map((bytes) => ({ usedBytes: bytes, neededBytes: bytes }));

test("shares are equal, except that a space keeps what it needs", () => {
  expect(shareQuota(900, needing(0, 10, 20))).toEqual([300, 300, 300]);
  expect(shareQuota(900, needing(500, 10, 20))).toEqual([500, 200, 200]);
  expect(shareQuota(900, needing(500, 250, 20))).toEqual([500, 250, 150]);
});

test("a lowered quota takes the headroom first, and then applies to the data", () => {
  const demands = [600, 200].map((usedBytes) => ({ usedBytes, neededBytes: 1.3 * usedBytes }));
  expect(shareQuota(900, demands)).toEqual([600, 300]);
  expect(shareQuota(400, demands)).toEqual([300, 100]);
});

test("a full space needs no more than its quota, so an equal machine can take it", () => {
  expect([neededBytes(100, 1_000), neededBytes(1_050, 1_000)]).toEqual([130, 1_000]);
});

test("the shares fit into the quota, and cover the data if that fits", () => {
  const sizes = fc.array(fc.nat(1_000_000), { minLength: 1, maxLength: 16 });
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 8_000_000 }), sizes, (quotaBytes, used) => {
      const demands = used.map((usedBytes) => ({
        usedBytes,
        neededBytes: neededBytes(usedBytes, Infinity),
      }));
      const shares = shareQuota(quotaBytes, demands);
      const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b, 0);
      expect(sum(shares)).toBeLessThanOrEqual(quotaBytes);
      if (sum(used) <= quotaBytes)
        expect(used.filter((bytes, at) => (shares[at] ?? 0) < bytes)).toEqual([]);
    }),
  );
});
