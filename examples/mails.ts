// mails.mts — npm install mosaik zod
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, defineQueue } from "mosaik";
import { z } from "zod";

const Mails = defineQueue("mails", { schema: z.object({ to: z.email() }) });

if (process.argv[2] === "worker") {
  const node = await createNode({ network: "quickstart" }); // a client: it stores nothing
  const mails = await node.open(Mails);
  mails.work(async ({ to }) => {
    await sleep(1_000); // call your mail service here
    console.log(`sent to ${to}`);
  });
} else {
  const node = await createNode({ network: "quickstart", dir: "./data" }); // a data node
  const mails = await node.open(Mails);
  for (let n = 1; n <= 60; n++) {
    await mails.add({ to: `user${n}@example.com` }, { id: `welcome:${n}` }); // once per id
  }
  console.log("60 mails are in the queue");
}
