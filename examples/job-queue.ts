// jobs.mts — npm install mosaik zod
import { setTimeout } from "node:timers/promises";
import { createNode, defineQueue } from "mosaik";
import { z } from "zod";

const Reports = defineQueue("reports", {
  schema: z.object({ month: z.string() }),
  result: z.string(),
});
const [role = "office", ...seeds] = process.argv.slice(2);
// The office is the data node, which stores the queue. Workers are clients.
const data = role === "worker" ? false : "memory";
const node = await createNode({ network: "reports", tags: [role], seeds, data });
const reports = await node.open(Reports);

if (role === "worker") {
  reports.work(
    async ({ month }, { attempt, signal }) => {
      console.log(`writing the report for ${month}, attempt ${attempt}`);
      await setTimeout(1_000, undefined, { signal });
      return `the report for ${month}`;
    },
    { concurrency: 1 }, // if you kill this process during a job, another worker runs that job
  );
} else {
  console.log(`now run, once or more: node jobs.mts worker ${node.invite()}`);
  const jobs = ["January", "February", "March"].map((month) => reports.add({ month }));
  for (const job of jobs) console.log(await reports.waitFor(await job));
  await node.close();
}
