import { randomInt, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { defineView, type Node, parseGroupKey } from "mosaik";
import type { Zone } from "mosaik/zones";
import { Chain, type ChainGroup } from "./chain.ts";
import { Orders, Submit, setting } from "./definitions.ts";
import { Blocks, publish } from "./publish.ts";

/** Streams made-up orders of eight new accounts. */
export async function runSource(node: Node, zone: Zone): Promise<void> {
  const producer = zone.produce(Orders, {
    requiredGroups: ["simulators"],
    onlineWhen: { tags: ["simulator"] },
    lag: { maxItems: 100 }, // a small backlog, because a crash of the source would lose it
  });
  const prefix = randomUUID();
  let sent = 0;
  node.beforeClose(async () => {
    await producer.flush();
    console.log(`the builders have all ${sent} orders`);
  });
  await producer.when.online();
  console.log("ready");
  while (!node.closing.aborted) {
    const order = { account: `${prefix}/${sent % 8}`, nonce: sent, amount: randomInt(1, 10_000) };
    await producer.send(order, { until: "queued", signal: node.closing });
    sent++;
    await sleep(100);
  }
}

/** Prices its share of the orders, and submits them to whichever builder leads. */
export async function runSimulator(node: Node, zone: Zone): Promise<void> {
  await node.functions.when.available(zone.function(Submit));
  // The source keeps the orders until this handler has returned, which is after their commit.
  const worker = node.streams.workBatches(
    zone.stream(Orders),
    "simulators",
    (orders, { signal }) => {
      // A real simulator would execute the orders here.
      const priced = orders.map((order) => ({ ...order, fee: Math.ceil(order.amount / 100) }));
      return zone.call(Submit, priced, { signal });
    },
    { concurrency: 4, peers: (peer) => !peer.tags.has("staging") },
  );
  console.log("ready");
  setInterval(() => {
    console.log(
      `priced ${worker.totals.completed} orders, ${worker.producers.length} sources connected`,
    );
  }, 1_000);
}

/** Is a member of the group, and builds the blocks while it leads. */
export async function runBuilder(node: Node, zone: Zone): Promise<void> {
  const key = parseGroupKey(setting("FLOW_GROUP_KEY"));
  const chain = await node.groups.join(Chain, { key, founders: 3 });
  await Promise.all([
    buildBlocks(node, zone, chain, sleep),
    chain.when.settled().then(() => console.log("ready")),
  ]);
}

/** Takes orders, and seals and publishes blocks, whenever this member leads. A test passes its own `sleep`. */
export function buildBlocks(
  node: Node,
  zone: Zone,
  chain: ChainGroup,
  sleep: (ms: number) => Promise<void>,
): Promise<void> {
  return chain.lead(async ({ signal, token }) => {
    console.log(`leading in term ${token}`);
    zone.serve(Submit, (orders) => chain.execute("submit", orders));
    for await (const { value: status } of chain.watch("status", undefined, { signal })) {
      if (status.pending > 0) {
        await sleep(250); // the block collects more orders meanwhile
        await chain.execute("seal");
      }
      await publish(node, chain);
    }
  });
}

const Totals = defineView("totals", {
  from: Blocks,
  initial: () => ({ blocks: 0, orders: 0, fees: 0 }),
  reduce: (totals, { orders }) => ({
    blocks: totals.blocks + 1,
    orders: totals.orders + orders.length,
    fees: orders.reduce((sum, { fee }) => sum + fee, totals.fees),
  }),
});

/** Replays all blocks into a view, however late it starts, and then follows the new blocks. */
export async function runExplorer(node: Node): Promise<void> {
  const view = node.views.fold(Totals);
  await view.when.ready();
  console.log(view.get() ?? "no blocks yet");
  for await (const _ of view.watch()) {
    await view.when.ready(); // it begins again after a restore
    console.log(view.get());
  }
}
