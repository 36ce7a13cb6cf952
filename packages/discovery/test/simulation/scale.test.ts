/** @module-tag slow */

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, inject, test } from "vitest";
import { Cluster } from "../cluster.ts";

/** A node of 200 on the memory transport, its catalog and connections included, takes less. */
const heapBytesMax = 2 * 1024 * 1024;

/** Bytes of the heap that are in use, garbage aside. */
function heapBytes(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
  return process.memoryUsage().heapUsed;
}

const sizes = [
  { count: 50, withinMs: 3_000 },
  { count: 100, withinMs: 5_000 },
  { count: 200, withinMs: 5_000 },
];

test.each(sizes.slice(0, inject("seedsMax")))(
  "$count nodes that start at one moment and know one soon know all",
  async ({ count, withinMs }) => {
    let sent = 0;
    const heapBefore = heapBytes();
    const cluster = new Cluster({
      seed: count,
      onRecord: ({ kind, bytes }) => {
        if (kind === "data") sent += bytes;
      },
    });
    await cluster.startAll(Array.from({ length: count }, (_, index) => `n${index}`));
    const convergedMs = Math.round(await cluster.converge({ withinMs }));
    const heap = Math.round((heapBytes() - heapBefore) / count);
    const bytes = Math.round(sent / count);
    console.warn(JSON.stringify({ nodes: count, convergedMs, perNode: { bytes, heap } }));
    // An entry has some 330 bytes: each must get that of each other once, and it may be told of it
    // and offered it some more times.
    expect(bytes).toBeLessThan(count * 330 * 4);
    expect(heap).toBeLessThan(heapBytesMax);
  },
);
