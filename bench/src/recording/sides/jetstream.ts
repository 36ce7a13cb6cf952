import { setImmediate as nextTurn } from "node:timers/promises";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect, headers, type MsgHdrs } from "@nats-io/transport-node";
import type { Client } from "../calls.ts";
import { createQuote, type Quote, type Quotes } from "../quotes.ts";

const name = "quotes";
const timeout = 60_000;
/** The most that the server accepts in an atomic batch. */
const batchItems = 1_000;
/** How far a client publishes or fetches ahead. At a round trip of 20 ms, this allows 800,000 items a second. */
const windowItems = 16_000;

const connectTo = (port: number) => connect({ servers: `127.0.0.1:${port}` });

/** Creates a stream in files, and returns the number of the server that leads it. */
export async function createStream(port: number, replicas: number): Promise<number> {
  const nats = await connectTo(port);
  const manager = await jetstreamManager(nats, { timeout });
  const { cluster } = await manager.streams.add({
    name,
    subjects: [name],
    num_replicas: replicas,
    allow_atomic: true,
  });
  await nats.close();
  return replicas === 1 ? 0 : Number(cluster?.leader?.slice(1));
}

/** A publisher and a reader of that stream, which are both tuned for throughput. */
export async function connectClient(port: number, isAtomic: boolean): Promise<Client> {
  const nats = await connectTo(port);
  const client = jetstream(nats, { timeout });
  const pending: Promise<void>[] = [];

  /**
   * A request for each item would cost the client much time, so only the last item of a batch is confirmed. The stream
   * has no other publisher, so the sequence number of that item shows that no item is missing.
   */
  async function publishBatch(batch: Quotes): Promise<void> {
    const { first, count, size } = batch;
    const end = first + count;
    const payloadOf = (number: number) => JSON.stringify(createQuote(number, size));
    const optionsOf = (number: number) =>
      isAtomic ? { headers: atomicHeaders(batch, number) } : undefined;
    for (let number = first; number < end - 1; number++)
      nats.publish(name, payloadOf(number), optionsOf(number));
    const { seq } = await client.publish(name, payloadOf(end - 1), optionsOf(end - 1));
    if (seq !== end) throw new Error(`the stream has stored ${seq} of ${end} items`);
  }

  return {
    async send({ first, count, size }) {
      for (let sent = 0; sent < count; sent += batchItems) {
        const batch = { first: first + sent, count: Math.min(batchItems, count - sent), size };
        // A rejection that nobody awaits yet ends the process, and thus fails the case.
        pending.push(publishBatch(batch));
        // The server can work on this batch while the next one is encoded.
        await (pending.length * batchItems >= windowItems ? pending.shift() : nextTurn());
      }
    },
    async waitForEvents() {
      await Promise.all(pending.splice(0));
    },
    async replay(onQuote) {
      const { state } = await (await client.streams.get(name)).info(true);
      const consumer = await client.consumers.get(name); // an ordered consumer, which acknowledges nothing
      const end = Promise.withResolvers<void>();
      const messages = await consumer.consume({
        max_messages: windowItems,
        callback(message) {
          try {
            onQuote(message.json<Quote>());
            if (message.seq === state.last_seq) end.resolve();
          } catch (error) {
            end.reject(error);
          }
        },
      });
      await end.promise.finally(() => messages.stop());
    },
    close: () => nats.close(),
  };
}

/** The headers of an item in an atomic batch. The client's `startBatch()` sets the same, but costs a further round trip. */
function atomicHeaders({ first, count }: Quotes, number: number): MsgHdrs {
  const all = headers();
  all.set("Nats-Batch-Id", String(first));
  all.set("Nats-Batch-Sequence", String(number - first + 1));
  if (number === first + count - 1) all.set("Nats-Batch-Commit", "1");
  return all;
}
