// nightly.mts — npm install mosaik
import { createNode } from "mosaik";

const [cron = "0 3 * * *", ...seeds] = process.argv.slice(2);
// The first start needs all three processes. After that, any two are enough.
const node = await createNode({ network: "nightly", seeds, data: "memory", founders: 3 });
console.log(`now run in two other terminals: node nightly.mts "${cron}" ${node.invite()}`);

await node.schedule(
  "cleanup",
  cron,
  async ({ at, token, signal }) => {
    signal.throwIfAborted(); // aborts before another machine can take over
    console.log(`cleaning up for ${at.toISOString()}, token ${token}`);
  },
  { timeZone: "Europe/Berlin" },
);
