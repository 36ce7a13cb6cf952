import { expect, test } from "vitest";
import { allocateBytes, writeBytes } from "../binary/writer.ts";
import { allocateOwned, freeBytes, freedBytesMin, passBytes } from "./owned-bytes.ts";

test("the tests run with buffers of every size being freed", () => {
  expect(freedBytesMin).toBe(0);
  const bytes = writeBytes((writer) => writer.u8(1));
  freeBytes(bytes);
  expect(bytes).toHaveLength(0);
});

test("nothing is freed through another view, a part of a slab, or bytes that we have not allocated", () => {
  const own = allocateOwned(100_000);
  const others = [
    own.subarray(),
    allocateBytes(10),
    new Uint8Array(100_000),
    globalThis.Buffer?.alloc(100_000) ?? new Uint8Array(100_000), // browsers have no Buffer
  ];
  for (const other of [...others, own.buffer, "text", undefined]) freeBytes(other);
  expect(others.map(({ length }) => length)).toEqual([100_000, 10, 100_000, 100_000]);
});

test("buffers that were passed on are freed only through their new owner", () => {
  const [first, second, owner] = [allocateOwned(10), allocateOwned(20), {}];
  passBytes(first, owner);
  passBytes(second, owner);
  freeBytes(first);
  expect([first.length, second.length]).toEqual([10, 20]);
  freeBytes(owner);
  freeBytes(owner);
  expect([first.length, second.length]).toEqual([0, 0]);
});

test("a runtime that cannot free a buffer leaves it to the garbage collector", () => {
  const bytes = allocateOwned(10);
  Object.defineProperty(bytes.buffer, "transfer", { value: undefined });
  freeBytes(bytes);
  expect(bytes).toHaveLength(10);
});
