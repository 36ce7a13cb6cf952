// One node of a network that suffers an outage. Its arguments are its name, the peer id of the authority, and a seed.
// It writes a line with its address. Then `web-1` reads commands, and answers each with a line when it is done.

import { createInterface } from "node:readline";
import {
  createLogger,
  createNode,
  defineEventLog,
  defineFunction,
  defineMap,
  defineQueue,
  defineSignal,
  defineStream,
  PermanentError,
} from "mosaik";
import { z } from "zod";

const [name = "", authority = "", ...seeds] = process.argv.slice(2);
const schema = z.number();
const node = await createNode({
  network: "outage",
  listen: ["127.0.0.1:0"],
  seeds,
  tags: [`name=${name}`],
  authorities: [authority],
  log: createLogger(() => {}),
  ...(name === "db-1" && { dir: "outage-db-1", founders: 1 }),
});

if (name === "db-1") {
  node.streams.produce(defineStream("quotes", { schema }));
  node.functions.serve(defineFunction("price", { input: schema, output: schema }), (n) => n);
  process.stdout.write(`${node.addresses[0]}\n`);
} else {
  const everySecond = { everyMs: 1_000 };
  let isBroken = true;
  const abandon = new AbortController();
  void node.schedule("healthy", everySecond, () => {});
  void node.schedule("abandoned", everySecond, () => {}, { signal: abandon.signal });
  void node.schedule("throwing", everySecond, () => {
    if (isBroken) throw new Error("the disk is full");
  });
  const reports = await node.open(defineQueue("reports", { schema }));
  await reports.schedule("unserved", everySecond, 1);
  const exports = await node.open(
    defineQueue("exports", { schema, retry: { backoffMs: 600_000 } }),
  );
  exports.work(() => Promise.reject(new Error("the bucket is gone")));
  await exports.schedule("retried", everySecond, 1);

  const orders = await node.open(defineQueue("orders", { schema }));
  const Approval = defineSignal("approval", { schema });
  orders.work(
    async (_, run) => {
      await run.step("charge", () => {
        if (isBroken) throw new PermanentError("the card was declined");
      });
      await run.waitForSignal(Approval, { timeoutMs: 600_000 });
    },
    { steps: ["charge", "approval"] },
  );
  await orders.add(1, { id: "order-1" });

  const clicks = await node.open(defineEventLog("clicks", { schema }));
  clicks.work("billing", () => {});
  await (await node.open(defineMap("prices", { schema }))).set("nail", 3);

  const commands: Record<string, () => unknown> = {
    abandon: () => abandon.abort(),
    async mend() {
      isBroken = false;
      await orders.restart("order-1");
    },
  };
  process.stdout.write(`${node.addresses[0]}\n`);
  for await (const line of createInterface(process.stdin)) {
    await commands[line]?.();
    process.stdout.write("done\n");
  }
}
