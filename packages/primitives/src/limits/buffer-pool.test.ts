import { expect, test } from "vitest";
import { BufferPool } from "./buffer-pool.ts";

const sizes = [
  { bytes: 64, freeMax: 1 },
  { bytes: 16, freeMax: 2 },
];

test("a request gets the smallest size that fits, or its exact size if none fits", () => {
  const pool = new BufferPool(sizes);
  const lengths = [0, 16, 17, 64, 65].map((bytes) => pool.take(bytes).bytes.byteLength);
  expect(lengths).toEqual([16, 16, 64, 64, 65]);
  expect(pool.largestBytes).toBe(64);
});

test("a buffer is reused only after its last holder has released it, and only once", () => {
  const pool = new BufferPool(sizes);
  const buffer = pool.take(10);
  buffer.hold();
  buffer.release();
  expect(pool.take(10).bytes).not.toBe(buffer.bytes);
  buffer.release();
  expect(pool.take(10).bytes).toBe(buffer.bytes);
  expect(pool.take(10).bytes).not.toBe(buffer.bytes);
});

test("the pool keeps a limited number of buffers of each size, and no oversized buffers", () => {
  const pool = new BufferPool(sizes);
  const reused = (bytes: number): number => {
    const take = () => Array.from({ length: 5 }, () => pool.take(bytes));
    const first = take();
    for (const buffer of first) buffer.release();
    return take().filter((next) => first.some((buffer) => buffer.bytes === next.bytes)).length;
  };
  expect([reused(16), reused(64), reused(65)]).toEqual([2, 1, 0]);
});
