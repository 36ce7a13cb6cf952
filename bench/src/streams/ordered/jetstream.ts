import {
  AckPolicy,
  type JsMsg,
  jetstream,
  jetstreamManager,
  StorageType,
} from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { Item, type Stages } from "./calls.ts";

const streams = ["first", "second"];
/** How far a stage may publish or fetch ahead, so that it need not wait for a round trip. */
const windowItems = 4_000;

/** Two streams in the memory of one server, each with a durable pull consumer. */
export const jetStreamStages: Stages = {
  async source({ address, size }) {
    const nats = await connect({ servers: address });
    const manager = await jetstreamManager(nats);
    for (const name of streams) {
      await manager.streams.add({ name, subjects: [name], storage: StorageType.Memory });
      await manager.consumers.add(name, {
        durable_name: name,
        ack_policy: AckPolicy.All,
        max_ack_pending: 2 * windowItems,
      });
    }
    const publish = createPublisher(nats, "first");
    const pending: Promise<void>[] = [];
    return {
      address,
      async send(items) {
        pending.push(publish(items));
        if (pending.length * size >= windowItems) await pending.shift();
      },
      async settle() {
        await Promise.all(pending.splice(0));
        for (const name of streams) await manager.streams.purge(name);
      },
    };
  },
  async middle({ address, size }, convert) {
    const nats = await connect({ servers: address });
    const publish = createPublisher(nats, "second");
    await consume(nats, { stream: "first", size }, (items) => publish(items.map(convert)));
  },
  async sink({ address, size }, take) {
    await consume(await connect({ servers: address }), { stream: "second", size }, take);
  },
};

/**
 * Returns a function that publishes a batch, and resolves when it is stored. A request for each item would cost the
 * client much time, so only the last item is confirmed. The stream has no other publisher, so the sequence number of
 * that item shows that no item is missing.
 */
function createPublisher(nats: NatsConnection, stream: string) {
  const client = jetstream(nats, { timeout: 30_000 });
  let published = 0;
  return async (items: readonly Item[]): Promise<void> => {
    published += items.length;
    const expected = published;
    const payloads = items.map((item) => JSON.stringify(Item.parse(item)));
    const last = payloads.pop();
    for (const payload of payloads) nats.publish(stream, payload);
    const { seq } = await client.publish(stream, last);
    if (seq !== expected) throw new Error(`${stream} has stored ${seq} of ${expected} items`);
  };
}

/** Handles what has arrived, with one acknowledgement for each batch. A batch does not wait for the previous batch. */
async function consume(
  nats: NatsConnection,
  { stream, size }: { readonly stream: string; readonly size: number },
  handle: (items: readonly Item[]) => void | Promise<void>,
): Promise<void> {
  const arrived: JsMsg[] = [];
  async function handleBatch(messages: readonly JsMsg[]): Promise<void> {
    await handle(messages.map((message) => Item.parse(message.json())));
    messages.at(-1)?.ack();
  }
  function handleArrived(): void {
    // A rejection ends the process, and thus fails the case.
    while (arrived.length > 0) void handleBatch(arrived.splice(0, size));
  }
  const consumer = await jetstream(nats).consumers.get(stream, stream);
  await consumer.consume({
    max_messages: windowItems,
    callback(message) {
      if (arrived.length === 0) setImmediate(handleArrived);
      arrived.push(message);
    },
  });
}
