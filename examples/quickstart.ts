// weather.mts — npm install mosaik zod
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, defineStream } from "mosaik";
import { z } from "zod";

const Reading = z.object({ id: z.number(), celsius: z.number() });
const Readings = defineStream("readings", { schema: Reading });
const Reports = defineStream("reports", { schema: z.string() });

const [role = "", number = "1"] = process.argv.slice(2);
const name = `${role}-${number}`;
const tags = [role, `name=${name}`];
const node = await createNode({ network: "quickstart", tags }); // no address, and no broker

if (tags.includes("sensor")) {
  const readings = node.streams.produce(Readings, { requiredGroups: ["converters"] });
  for (let id = 1; ; id++) {
    await readings.send({ id, celsius: 15 + (id % 10) }, { until: "queued" });
    await sleep(500);
  }
} else if (tags.includes("converter")) {
  const reports = node.streams.produce(Reports, { requiredGroups: ["displays"] });
  node.streams.work(Readings, "converters", async ({ id, celsius }, { signal }) => {
    const report = `reading ${id} is ${Math.round(celsius * 1.8 + 32)} °F, says ${name}`;
    await reports.send(report, { until: "handled", signal });
  });
} else if (tags.includes("display")) {
  node.streams.work(Reports, "displays", (report) => console.log(report));
} else {
  throw new Error("the first argument must be sensor, converter or display");
}
