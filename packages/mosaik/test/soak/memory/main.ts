// `pnpm soak memory` checks that the memory of data nodes reaches a plateau while clients come and go.
import type { ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { checkInteger } from "@mosaik/primitives/internal";
import { createNode } from "mosaik";
import { Chores, Visits, visit } from "./clients.ts";
import { growthMax, growthPerHour, type Sample } from "./plateau.ts";
import { print, repeat, start } from "./processes.ts";

const { values } = parseArgs({
  args: process.argv.slice(3),
  options: {
    minutes: { type: "string", default: "120" },
    "clients-per-minute": { type: "string", default: "30" },
  },
});
const minutes = Number(values.minutes);
const clientsPerMinute = Number(values["clients-per-minute"]);
checkInteger("--minutes", minutes, 4);
checkInteger("--clients-per-minute", clientsPerMinute, 5);
const vanishingPerMinute = Math.round(clientsPerMinute / 5);

const folder = mkdtempSync(join(tmpdir(), "mosaik-memory-"));
const seeds: string[] = [];
const secret = randomBytes(32).toString("hex");
const access = { network: "memory", secret, listen: ["127.0.0.1:0"], seeds };
const dataNodes: { name: string; child: ChildProcess; samples: Sample[] }[] = [];
const counts = { closed: 0, vanished: 0, writes: 0, failures: 0 };

process.on("exit", () => rmSync(folder, { recursive: true, maxRetries: 5 }));

for (const name of ["a", "b", "c"]) {
  const child = start("data-node.ts", { ...access, dir: join(folder, name) });
  child.on("exit", (code, signal) => {
    throw new Error(`data node ${name} ended with ${signal ?? code}`);
  });
  dataNodes.push({ name, child, samples: [] });
  const [invite] = await once(child, "message");
  seeds.push(invite);
  print(`"kill -USR2 ${child.pid}" writes a heap snapshot of data node ${name}.`);
}

const steady = await createNode(access);
const visits = await steady.open(Visits);
(await steady.open(Chores)).work(() => {});
void repeat(150, counts, async () => {
  await visits.set(`key-${counts.writes % 100}`, counts.writes);
  counts.writes++;
});
void repeat(clientsPerMinute - vanishingPerMinute, counts, async () => {
  await (await visit(access)).close();
  counts.closed++;
});
void repeat(1, counts, async (round) => {
  // The sockets of a killed process are closed, whereas those of a frozen process only fall silent.
  const frozenMs = round % 2 === 0 ? 0 : 45_000;
  const child = start("vanishing.ts", { access, count: vanishingPerMinute, frozenMs });
  const [code] = await once(child, "exit");
  if (code !== null) throw new Error(`the vanishing clients ended with ${code}`);
  counts.vanished += vanishingPerMinute;
});

print("Megabytes of each data node: heap (code in it), external, resident (young generation).");
const startedMs = performance.now();
for (let minute = 1; minute <= minutes; minute++) {
  await sleep(Math.max(0, startedMs + minute * 60_000 - performance.now()));
  const cells = [`minute ${minute}`];
  for (const { name, child, samples } of dataNodes) {
    child.send("measure");
    const [sample] = await once(child, "message");
    samples.push(sample);
    const { heap, code, external, resident, young } = sample;
    const figures = [
      `${heap.toFixed(2)} (${code.toFixed(2)})`,
      external.toFixed(1),
      `${resident.toFixed(0)} (${young.toFixed(0)})`,
    ];
    cells.push(`${name}: ${figures.join(" ")}`);
  }
  print([...cells, JSON.stringify(counts)].join(" | "));
}

const problems: string[] = [];
for (const { name, samples } of dataNodes) {
  for (const kind of ["heap", "external", "resident"] as const) {
    const growth = growthPerHour(samples.map((sample) => sample[kind]));
    print(`${name}, ${kind}: ${growth.toFixed(2)} MB an hour (limit: ${growthMax[kind]})`);
    if (growth > growthMax[kind]) problems.push(`the ${kind} memory of ${name} still grows`);
  }
}
if (counts.closed + counts.vanished < 0.75 * minutes * clientsPerMinute || counts.vanished === 0)
  problems.push("too few clients did their work");
print(problems.length === 0 ? "Memory has reached a plateau." : `Failed: ${problems.join("; ")}.`);
process.exit(problems.length === 0 ? 0 : 1);
