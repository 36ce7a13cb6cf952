import fc from "fast-check";
import { expect, test } from "vitest";
import { neededBytes, shareQuota } from "./shares.ts";

const using = (...sizes: number[]) =>
  sizes.map((usedBytes) => ({ usedBytes, limitBytes: Infinity, reservedBytes: 0 }));

test("shares are equal until a space uses half of its share, and then follow its data", () => {
  expect(shareQuota(900, using(150, 10, 20))).toEqual([300, 300, 300]);
  expect(shareQuota(900, using(250, 10, 20))).toEqual([456, 222, 222]);
  expect(shareQuota(900, using(500, 10, 20))).toEqual([675, 112, 112]);
  expect(shareQuota(900, using(600, 10, 20))).toEqual([750, 75, 75]);
  expect(shareQuota(900, using(450, 150))).toEqual([603, 297]);
});

test("a quota that is lowered below the data is divided in proportion to the data", () => {
  expect(shareQuota(400, using(600, 200))).toEqual([300, 100]);
});

test("a full space gains nothing by using its reserve", () => {
  const full = { usedBytes: 820, limitBytes: 750, reservedBytes: 0 };
  expect(shareQuota(900, [full, ...using(0, 0)])).toEqual([750, 75, 75]);
});

test("a full space needs no more than its quota, so an equal machine can take it", () => {
  expect([neededBytes(100, 1_000), neededBytes(1_050, 1_000)]).toEqual([130, 1_000]);
});

test("the shares fit into the quota, and cover the data and a quarter of an equal share if those fit", () => {
  const sizes = fc.array(fc.nat(1_000_000), { minLength: 1, maxLength: 16 });
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 8_000_000 }), sizes, (quotaBytes, used) => {
      const shares = shareQuota(quotaBytes, using(...used));
      const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b, 0);
      expect(sum(shares)).toBeLessThanOrEqual(quotaBytes);
      const quarter = Math.floor(quotaBytes / used.length / 4);
      for (const kept of [used, used.map((bytes) => Math.max(bytes, quarter))])
        if (sum(kept) <= quotaBytes)
          expect(kept.filter((bytes, at) => (shares[at] ?? 0) < bytes)).toEqual([]);
    }),
  );
});
