import { setTimeout as sleep } from "node:timers/promises";
import { createNode, defineEventLog, defineStream, type Node } from "mosaik";
import { z } from "zod";
import type { Client, NodePlace } from "../calls.ts";
import { createQuote } from "../quotes.ts";

const schema = z.object({
  symbol: z.string(),
  price: z.number(),
  at: z.number(),
  text: z.string().optional(),
});
const QuoteStream = defineStream("quotes", { schema });
const QuoteLog = defineEventLog("quotes", { schema });

/** How often the end of a round is looked for. */
const pollMs = 5;

/** Starts a node on loopback. */
export function join(place: NodePlace): Promise<Node> {
  return createNode({ listen: ["127.0.0.1:0"], mdns: false, ...place });
}

/** Starts a recorder, which stores whole items as the other systems do. A gap ends the process, and thus fails the case. */
export async function record(node: Node): Promise<void> {
  node.streams.record(QuoteStream, await node.open(QuoteLog), {
    unknownFields: "keep",
    onGap({ count }) {
      console.error(`the recorder has missed ${count} items`);
      process.exit(1);
    },
  });
}

/** The stream and its log, through the public API with default options. */
export function createClient(node: Node): Client {
  let producing: ReturnType<typeof produce> | undefined;
  return {
    async send({ first, count, size }) {
      producing ??= produce(node);
      const producer = await producing;
      for (let number = first; number < first + count; number++)
        await producer.send(createQuote(number, size));
    },
    async waitForEvents(count) {
      const log = await node.open(QuoteLog);
      while ((await log.status()).nextOffset < count) await sleep(pollMs);
    },
    async replay(onQuote) {
      const log = await node.open(QuoteLog);
      for await (const { value } of log.read({ follow: false })) onQuote(value);
    },
    close: () => node.close(),
  };
}

async function produce(node: Node) {
  const producer = node.streams.produce(QuoteStream);
  await producer.when.subscribed();
  return producer;
}
