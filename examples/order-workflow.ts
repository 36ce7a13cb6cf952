// orders.mts — npm install mosaik zod
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { createNode, defineQueue, defineSignal, type JobRun, type Queue } from "mosaik";
import { z } from "zod";

const Orders = defineQueue("orders", { schema: z.string() });
const Approval = defineSignal("approval", { schema: z.boolean() });
const threeDaysMs = 3 * 86_400_000;

// This function starts from the top after each wait and each crash. Finished steps return their stored results.
const fulfil = async (item: string, run: JobRun, orders: Queue<string>) => {
  const receipt = await run.step(
    "charge",
    () => {
      const number = Math.floor(Math.random() * 1_000_000);
      console.log(`${item}: charged, receipt ${number}`);
      return number;
    },
    { compensate: (number) => console.log(`${item}: refunded, receipt ${number}`) },
  );
  await run.step("ask", () => console.log(`${item}: type "approve ${item}" or "reject ${item}"`));

  const approval = await run.waitForSignal(Approval, { timeoutMs: threeDaysMs });
  if (approval.timedOut || !approval.value) {
    await run.step("cancel", () => orders.cancel(run.id)); // This runs the compensations.
    return;
  }

  await run.step("ship", async ({ signal }) => {
    console.log(`${item}: shipping, which takes five seconds`);
    await setTimeout(5_000, undefined, { signal });
  });
  await run.step("confirm", () => console.log(`${item}: shipped, receipt ${receipt}`));
};

// The orders and their steps are stored in the folder "data".
const node = await createNode({ network: "shop", dir: "data", mdns: true });
const orders = await node.open(Orders);
orders.work((item, run) => fulfil(item, run, orders), { concurrency: 10, leaseMs: 2_000 });

console.log(`type "order lamp"; to crash the shop, run: kill -9 ${process.pid}`);
for await (const line of createInterface({ input: process.stdin })) {
  const [command, item = ""] = line.split(" ");
  try {
    if (command === "order") await orders.add(item, { id: item });
    else if (command === "approve") await orders.signal(item, Approval, true);
    else if (command === "reject") await orders.signal(item, Approval, false);
    else if (command === "cancel") await orders.cancel(item);
    else console.log("type order, approve, reject or cancel, and an item");
  } catch (error) {
    console.log(String(error));
  }
}
await node.close();
