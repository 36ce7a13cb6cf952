// orders.mts — npm install mosaik zod
import { setTimeout } from "node:timers/promises";
import { createNode, defineStream } from "mosaik";
import { z } from "zod";

const Orders = defineStream("orders", {
  schema: z.object({ number: z.number(), customer: z.string() }),
  partitionBy: ({ customer }) => customer, // the orders of a customer stay in order
});
const [role = "shop", ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "orders", tags: [role], seeds });

if (role === "packer") {
  // Start several workers. If you kill one in the middle of an order, another packs that order.
  // It waits 11 seconds first, in case the first worker was only cut off and is still packing.
  node.streams.work(
    Orders,
    async ({ number, customer }) => {
      console.log(`packing order ${number} of ${customer}`);
      await setTimeout(200);
    },
    { group: "packers" },
  );
} else {
  console.log(`now run, once or more: node orders.mts packer ${node.invite()}`);
  const orders = node.streams.produce(Orders);
  for (let number = 1; number <= 20; number++) {
    await orders.send({ number, customer: number % 2 === 0 ? "Ada" : "Grace" });
    await setTimeout(50);
  }
}
