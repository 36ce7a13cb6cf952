// A data node that writes far more than it keeps, or keeps far more than it has in memory. It prints what it reads back,
// and the megabytes that it has in use after each quarter of the writes.
import { setImmediate } from "node:timers/promises";
import { createNode } from "../../src/index.ts";
import { lonely, Slots } from "./steps.ts";

const [dir = "", ...numbers] = process.argv.slice(2);
const [keys = 0, writes = 0, valueBytes = 0] = numbers.map(Number);
await using node = await createNode({ ...lonely, dir });
const slots = await node.open(Slots);
const megabytes: number[] = [];
for (let written = 0; written < writes; ) {
  const write = () => slots.set(written % keys, new Uint8Array(valueBytes).fill(++written));
  await Promise.all(Array.from({ length: 20 }, write));
  if (written % (writes / 4) !== 0) continue;
  // The buffers that a collection finds unused are freed after it.
  for (const _ of [1, 2]) await setImmediate().then(() => globalThis.gc?.());
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  megabytes.push(Math.round((heapUsed + arrayBuffers) / 1e6));
}
const first = (await slots.get(0))?.at(-1);
process.stdout.write(JSON.stringify({ size: await slots.size(), first, megabytes }));
