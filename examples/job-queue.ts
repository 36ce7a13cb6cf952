// jobs.mts — npm install mosaik zod
import { setTimeout } from "node:timers/promises";
import { createNode, defineQueue, stretchGroupKey } from "mosaik";
import { z } from "zod";

const Reports = defineQueue("reports", {
  durability: "memory",
  schema: z.object({ month: z.string() }),
  result: z.string(),
});
const [role = "office", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "reports", tags: [role], seeds });
const reports = await node.collections.writer(Reports, {
  key: stretchGroupKey("a passphrase of your own", node.name),
  preference: role === "worker" ? "observer" : "normal",
});

if (role === "worker") {
  // Kill this process in the middle of a job: another worker runs it again.
  reports.work(async ({ month }, { attempt, signal }) => {
    console.log(`writing the report for ${month}, attempt ${attempt}`);
    await setTimeout(1_000, undefined, { signal });
    return `the report for ${month}`;
  });
} else {
  console.log(`now run, once or more: node jobs.mts worker ${node.invite()}`);
  await reports.when.online();
  const jobs = ["January", "February", "March"].map((month) => reports.add({ month }));
  for (const job of jobs) console.log(await reports.waitFor(await job));
  await node.close();
}
