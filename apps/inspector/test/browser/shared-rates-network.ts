// The flow of "Get started" with five readings a second. It writes a line with its seeds, and answers each line with its
// own counts. After `call`, the sensor also makes five calls a second to the two converters.
// After `throw`, both converters throw on every call.

import { createInterface } from "node:readline";
import { silentLogger } from "@mosaik/primitives";
import { createNode, defineFunction, defineStream } from "mosaik";
import { z } from "zod";

const Readings = defineStream("readings", { schema: z.number() });
const Reports = defineStream("reports", { schema: z.number() });
const Price = defineFunction("price", { input: z.number(), output: z.number() });

const options = { network: "shared-rates", listen: ["127.0.0.1:0"], log: silentLogger };
const sensor = await createNode({ ...options, tags: ["sensor", "name=sensor-1"] });
const join = (role: string, number: number) =>
  createNode({ ...options, tags: [role, `name=${role}-${number}`], seeds: [sensor.invite()] });
const converters = await Promise.all([join("converter", 1), join("converter", 2)]);
const display = await join("display", 1);

const counts = { calls: 0, reports: 0 };
const readings = sensor.streams.produce(Readings, { requiredGroups: ["converters"] });
for (const node of converters) {
  const reports = node.streams.produce(Reports, { requiredGroups: ["displays"] });
  node.streams.work(Readings, "converters", async (reading, { signal }) => {
    await reports.send(reading, { until: "handled", signal });
  });
}
display.streams.work(Reports, "displays", () => void counts.reports++);

/** A late timer makes up for the times that it has missed, so that a busy machine has the same rate. */
function fiveTimesASecond(act: (count: number) => void): void {
  const startedAt = performance.now();
  let count = 0;
  setInterval(() => {
    while (count < (performance.now() - startedAt) / 200) act(count++);
  }, 100);
}
fiveTimesASecond((count) => readings.trySend(count));

let isThrowing = false;
function startCalls(): void {
  for (const node of converters) {
    node.functions.serve(Price, (number) => {
      counts.calls++;
      if (isThrowing) throw new Error("no price");
      return number;
    });
  }
  // A caller stays with one handler for seconds, but for how many is chance. This one changes every 12 seconds.
  // Much shorter turns would even out, and hide a wrong sum.
  fiveTimesASecond((count) => {
    const handler = converters[Math.floor(count / 60) % 2]?.peer;
    const called = isThrowing
      ? sensor.functions.call(Price, count)
      : sensor.functions.call(Price, count, { peers: ({ peer }) => peer === handler });
    called.catch(() => {});
  });
}

process.stdout.write(`${JSON.stringify({ seeds: sensor.addresses })}\n`);
for await (const line of createInterface(process.stdin)) {
  if (line === "call") startCalls();
  if (line === "throw") isThrowing = true;
  process.stdout.write(`${JSON.stringify({ ...counts, seconds: performance.now() / 1_000 })}\n`);
}
