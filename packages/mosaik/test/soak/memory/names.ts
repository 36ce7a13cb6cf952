// `pnpm soak names` checks that the heap of two nodes levels off while names and peers of messaging come and go.
import type { ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { checkInteger } from "@mosaik/primitives/internal";
import { createNode } from "mosaik";
import type { Sample } from "./plateau.ts";
import { print, repeat, start } from "./processes.ts";
import { greet, visitRoom } from "./rooms.ts";

const { values } = parseArgs({
  args: process.argv.slice(3),
  options: { minutes: { type: "string", default: "30" } },
});
const minutes = Number(values.minutes);
checkInteger("--minutes", minutes, 16);

const perMinute = { rooms: 300, closed: 24, killed: 6 };
const sampleIntervalMs = 5_000;
/** Memory rightly grows until the record of 4,096 released topics is full, which takes about eight minutes. */
const warmUpMs = (minutes * 60_000) / 2;
/** The growth that still counts as level, in megabytes: 330 bytes a room in thirty minutes. */
const growthMax = 0.75;

const seeds: string[] = [];
const secret = randomBytes(32).toString("hex");
const access = { network: "names", secret, listen: ["127.0.0.1:0"], mdns: false, seeds };
const counts = { rooms: 0, closed: 0, killed: 0, failures: 0 };
const nodes: { role: string; child: ChildProcess; samples: Sample[] }[] = [];

for (const role of ["host", "guest"]) {
  const child = start("room-node.ts", { role, access, roomsPerMinute: perMinute.rooms });
  child.on("exit", (code, signal) => {
    throw new Error(`the ${role} ended with ${signal ?? code}`);
  });
  nodes.push({ role, child, samples: [] });
  const [invite] = await once(child, "message");
  seeds.push(invite);
  print(`"kill -USR2 ${child.pid}" writes a heap snapshot of the ${role}.`);
}

void repeat(perMinute.closed, counts, async () => {
  await using node = await createNode(access);
  await Promise.all([greet(node), visitRoom(node)]);
  counts.closed++;
});
void repeat(perMinute.killed, counts, async () => {
  const [code] = await once(start("room-node.ts", { role: "victim", access }), "exit");
  if (code !== null) throw new Error(`a peer ended with ${code} before it was killed`);
  counts.killed++;
});

print("Megabytes of each node: heap (code in it), external.");
const startedMs = performance.now();
let failedRooms = 0;
for (let atMs = sampleIntervalMs; atMs <= minutes * 60_000; atMs += sampleIntervalMs) {
  await sleep(Math.max(0, startedMs + atMs - performance.now()));
  const cells = [`${atMs / 1_000} s`];
  for (const { role, child, samples } of nodes) {
    child.send("measure");
    const [sample] = await once(child, "message");
    if (atMs > warmUpMs) samples.push(sample);
    if (role === "guest") [counts.rooms, failedRooms] = [sample.rooms, sample.failures];
    const { heap, code, external } = sample;
    cells.push(`${role}: ${heap.toFixed(2)} (${code.toFixed(2)}) ${external.toFixed(1)}`);
  }
  print([...cells, JSON.stringify({ ...counts, failedRooms })].join(" | "));
}

const problems: string[] = [];
for (const { role, samples } of nodes) {
  // Compiled code keeps growing for longer than a short run takes.
  const heap = samples.map((sample) => sample.heap - sample.code);
  const external = samples.map((sample) => sample.external);
  for (const [kind, sizes] of Object.entries({ heap, external })) {
    const half = sizes.length / 2;
    const growth = Math.min(...sizes.slice(half)) - Math.min(...sizes.slice(0, half));
    print(`${role}, ${kind}: ${growth.toFixed(2)} MB of growth (limit: ${growthMax})`);
    if (growth > growthMax) problems.push(`the ${kind} memory of the ${role} still grows`);
  }
}
for (const kind of ["rooms", "closed", "killed"] as const) {
  if (counts[kind] < 0.5 * minutes * perMinute[kind])
    problems.push(`the count "${kind}" is too low`);
}
if (counts.failures + failedRooms > 0) problems.push("some visits failed");
print(problems.length === 0 ? "The heap has levelled off." : `Failed: ${problems.join("; ")}.`);
process.exit(problems.length === 0 ? 0 : 1);
