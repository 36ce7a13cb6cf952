// A data node that checks what it finds in its folder, and then writes until it is killed. It prints the last step that
// it has found, and then each step that is acknowledged.
import { deepStrictEqual } from "node:assert";
import { isDeepStrictEqual } from "node:util";
import { createNode } from "../../src/index.ts";
import { entriesOf, lonely, Slots, stepOf } from "./steps.ts";

const node = await createNode({ ...lonely, dir: process.argv[2] ?? "" });
const slots = await node.open(Slots);
const found = new Map<number, Uint8Array>();
for await (const [key, value] of slots.entries()) found.set(key, new Uint8Array(value));
const last = Math.max(0, ...[...found.values()].map(stepOf));
const expected = new Map<number, Uint8Array>();
for (let step = 1; step <= last; step++) {
  for (const [key, value] of entriesOf(step)) expected.set(key, value);
}
const wrong = [...new Set([...found.keys(), ...expected.keys()])].filter(
  (key) => !isDeepStrictEqual(found.get(key), expected.get(key)),
);
// Only the keys are compared here, because a diff of the values would take all memory.
deepStrictEqual(wrong, [], `the entries of these keys are not those of step ${last}: ${wrong}`);
deepStrictEqual(await slots.size(), expected.size);
process.stdout.write(`${last}\n`);
for (let step = last + 1; ; step++) {
  await slots.setMany(entriesOf(step));
  process.stdout.write(`${step}\n`);
}
