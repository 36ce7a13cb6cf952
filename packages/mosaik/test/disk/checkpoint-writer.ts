// A data node that writes until its first steps are only in SQLite and its last step is only in the journal. It then
// prints the number of that step and kills itself. Its arguments are its folder, and patches to the sources as JSON.
import { globSync, writeSync } from "node:fs";
import { plant } from "@mosaik/simulator/plant";

const [dir = "", patches = "[]"] = process.argv.slice(2);
const checkPatches = plant(JSON.parse(patches));
const { createNode } = await import("../../src/index.ts");
const { entriesOf, lonely, Slots } = await import("./steps.ts");

const node = await createNode({ ...lonely, dir });
const slots = await node.open(Slots);
let step = 0;
// The journal drops its first segment only when a checkpoint has all the entries of that segment.
do await slots.setMany(entriesOf(++step));
while (globSync("groups/*/log-1", { cwd: dir }).length > 0);
await slots.setMany(entriesOf(++step));
checkPatches();
writeSync(1, `${step}`);
process.kill(process.pid, "SIGKILL");
