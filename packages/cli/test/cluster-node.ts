// A node of the test cluster: joins a group, keeps the shared data, produces or consumes readings.

import { flushCompileCache } from "node:module";
import { decodeHex } from "@mosaik/primitives/internal";
import { createNode, defineFunction, defineMap, defineStream, parseGroupKey } from "mosaik";
import { groupTimings, memoryStorage } from "mosaik/advanced";
import { z } from "zod";
import { authorities } from "./authority.ts";
import { Counter } from "./counter.ts";

const [name = "", secretKey = "", groupKey = "", ...seeds] = process.argv.slice(2);

const Reading = defineStream<{ readonly celsius: number }>("sensor.reading");
const Command = defineStream<unknown>("sensor.command");
const Quote = defineFunction("pricing.quote", {
  input: z.object({ sku: z.string() }),
  output: z.object({ cents: z.number() }),
  errors: { UnknownSku: z.object({ sku: z.string() }) },
});
const Prices = defineMap("prices", { schema: z.number() });
// founders elect at once; on a busy machine, another election would change the log or the leader
const timings = { ...groupTimings, minElectionMs: 60_000, maxElectionMs: 90_000 };

const node = await createNode({
  network: "golden",
  tags: [name, `name=${name}`],
  seeds,
  listen: ["127.0.0.1:0"],
  secretKey: decodeHex(secretKey),
  authorities,
  data: "memory",
  founders: 3,
  tuning: { data: { timings } },
});
const key = parseGroupKey(groupKey);
const joined = {
  key,
  storage: memoryStorage(),
  founders: 3,
  timings,
} as const;
const group = await node.groups.join(Counter, joined);
const isProducer = name === "member-1";
const filter = name === "member-3" ? { filter: { celsius: { $gt: 20 } } } : {};
const readings = isProducer ? node.streams.produce(Reading) : node.streams.consume(Reading, filter);
if ("trySend" in readings) {
  let count = 0;
  setInterval(() => readings.trySend({ celsius: 20 + (count++ % 5) }), 50);
} else {
  void (async () => {
    for await (const _ of readings);
  })();
}
if (name === "member-2") {
  void (async () => {
    for await (const item of node.streams.consume(Command)) process.send?.({ kind: "item", item });
  })();
}
if (isProducer) {
  node.functions.serve(Quote, ({ sku }) => {
    if (sku !== "A1") throw Quote.error("UnknownSku", { sku });
    return { cents: 350 };
  });
}
process.send?.({ kind: "listening", peer: node.peer, address: node.addresses[0] });
await group.when.online();
const prices = await node.open(Prices);
for await (const { version } of group.status.changes()) if (version > 0) break; // an entry of the log
if (isProducer) {
  // Any founder may lead at first. Two transfers always give the same leader and the same log.
  const other = group.status.value.members.find(
    ({ id, peer }) => peer !== node.peer && id !== group.status.value.leader,
  );
  await group.transferLeadership(other?.peer);
  await group.transferLeadership(node.peer);
  await node.dataNode?.group.transferLeadership(node.peer);
  await group.executeMany([
    ["add", 1],
    ["add", 2],
  ]);
  await prices.set("apple", 3);
  await prices.set("pear", 4);
  await node.lock("stocktaking", { leaseMs: 600_000 });
  void node.schedule("cleanup", "0 3 29 2 *", () => {}, {
    timeZone: "Europe/Berlin",
    leaseMs: 600_000,
  });
}
// wait until every node has everything that commands print: state, subscriptions and offers
for await (const _ of group.status.changes()) {
  if ((await group.query("total", undefined, { consistency: "weak" })).value === 3) break;
}
if (isProducer) while ((await node.schedule.list().next()).done);
await readings.when.subscribed({ atLeast: isProducer ? 2 : 1 });
for await (const { me, peers } of node.discovery.catalog.changes()) {
  const offers = [me, ...peers.values()].flatMap((entry) => [...entry.offers.values()]);
  if (offers.reduce((count, ids) => count + ids.size, 0) === 23) break; // two groups and four data offers each, four streams, a function
}
process.send?.({ kind: "settled" });
flushCompileCache(); // the process is killed at the end; later ones load the compiled code
