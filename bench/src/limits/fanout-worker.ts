import { discovery } from "@mosaik/discovery";
import { rawCodec } from "@mosaik/primitives";
import { systemClock as clock } from "@mosaik/primitives/system";
import { type Consumer, defineStream, type Producer, streams } from "@mosaik/streams";
import { waitFor } from "@mosaik/testing";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import type { Answers } from "../processes/calls.ts";
import { cpuUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import { type Account, type Calls, type Fanout, itemBytes } from "./fanout-calls.ts";

const fanouts: readonly Fanout[] = ["direct", "tree"];
const definitions = {
  direct: defineStream("fanout-direct", { codec: rawCodec }),
  tree: defineStream("fanout-tree", { codec: rawCodec }),
} as const;
const item = new Uint8Array(itemBytes);
/** Items that are sent at a time, and the time between, ms. */
const burst = { items: 10, everyMs: 50 };
/** Consumers on a busy machine get this long for items that were sent. */
const accountTimeoutMs = 60_000;

/** A busy machine must not end subscriptions, and pings of hundreds of nodes must not keep it busy. */
const connections = { pingIntervalMs: 20_000, silenceMaxMs: 120_000 };

const producers = new Map<Fanout, Producer<Uint8Array>>();
const accounts: Readonly<Record<Fanout, Counted[]>> = { direct: [], tree: [] };

type Counted = { -readonly [Name in keyof Account]: Account[Name] };

function start(seeds: readonly string[]) {
  return composeNode({
    network: "bench",
    seeds,
    tuning: { connections },
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), streams: streams() },
  });
}

const answers: Answers<Calls> = {
  produce: async () => {
    const node = await start([]);
    for (const fanout of fanouts) {
      const options = { fanout, onlineWhen: { atLeast: 0 } };
      producers.set(fanout, node.streams.produce(definitions[fanout], options));
    }
    return node.addresses[0] ?? "";
  },
  consume: async (address) => {
    const node = await start([address]);
    const subscribed = fanouts.map((fanout) => {
      const consumer = node.streams.consume(definitions[fanout]);
      const account = { received: 0, missed: 0, outOfOrder: 0 };
      accounts[fanout].push(account);
      void countItems(consumer, account);
      return consumer.when.subscribed();
    });
    await Promise.all(subscribed);
    return null;
  },
  send: async ({ fanout, ms }) => {
    const producer = producers.get(fanout);
    if (producer === undefined) throw new Error("this one does not produce");
    const [cpuBefore, bytesBefore] = [cpuUs(), sentBytes(producer)];
    let items = 0;
    for (const end = performance.now() + ms; performance.now() < end; ) {
      for (let sent = 0; sent < burst.items; sent++, items++) await producer.send(item);
      await new Promise((resolve) => setTimeout(resolve, burst.everyMs));
    }
    await producer.flush();
    return { items, cpuUs: cpuUs() - cpuBefore, bytes: sentBytes(producer) - bytesBefore };
  },
  account: async ({ fanout, items }) => {
    const all = accounts[fanout];
    const isComplete = () => all.every(({ received, missed }) => received + missed >= items);
    await waitFor(isComplete, { clock, withinMs: accountTimeoutMs });
    return all;
  },
};

async function countItems(consumer: Consumer<Uint8Array>, account: Counted): Promise<void> {
  let next = 0;
  for await (const delivery of consumer.deliveries()) {
    if (delivery.kind === "gap") account.missed += delivery.count ?? Number.NaN;
    else {
      account.received += 1;
      if (delivery.sequence < next) account.outOfOrder += 1;
      next = delivery.sequence + 1;
    }
  }
}

/** Bytes that the producer itself has sent to its consumers. */
function sentBytes(producer: Producer<Uint8Array>): number {
  return producer.consumers.reduce((sum, { bytes }) => sum + bytes, 0);
}

serveCalls<Calls>(async () => answers, ["send"]);
