import {
  AckPolicy,
  type Consumer,
  type JsMsg,
  jetstream,
  jetstreamManager,
  StorageType,
} from "@nats-io/jetstream";
import { connect, type Msg } from "@nats-io/transport-node";
import { type Handle, Item, type System } from "./calls.ts";

/** How many items a sink fetches ahead, so that a batch never waits for a round trip. */
const prefetchItems = 1_000;

const encode = (item: Item): string => JSON.stringify(Item.parse(item));
const decode = (message: Msg | JsMsg): Item => Item.parse(message.json());

/** A queue group of core NATS. The server chooses a worker for each item, and nothing is acknowledged. */
export const queueGroupSystem: System = {
  async startWorkers({ address, workers, size }, handle) {
    for (let count = 0; count < workers; count++) {
      const nats = await connect({ servers: address });
      const take = inSerialBatches<Msg>(size, (messages) => handle(messages.map(decode)));
      nats.subscribe("plain", {
        queue: "workers",
        callback(error, message) {
          if (error !== null) throw error;
          take(message);
        },
      });
      await nats.flush();
    }
    return address;
  },
  async startProducer({ address }) {
    const nats = await connect({ servers: address });
    return async (item) => nats.publish("plain", encode(item));
  },
};

/** A stream in the memory of one server, with one durable pull consumer that all workers share. */
export const jetStreamSystem: System = {
  async startWorkers({ address, workers, size }, handle) {
    const manager = await jetstreamManager(await connect({ servers: address }));
    await manager.streams.add({ name: "work", subjects: ["work"], storage: StorageType.Memory });
    const isSink = workers === 1;
    await manager.consumers.add("work", {
      durable_name: "workers",
      ack_policy: isSink ? AckPolicy.All : AckPolicy.Explicit,
    });
    for (let count = 0; count < workers; count++) {
      const nats = await connect({ servers: address });
      const consumer = await jetstream(nats).consumers.get("work", "workers");
      // A rejection ends the process, and thus fails the case.
      if (isSink) await pullAhead(consumer, size, handle);
      else void pullWhenIdle(consumer, handle);
    }
    return address;
  },
  async startProducer({ address }) {
    const client = jetstream(await connect({ servers: address }));
    return (item) => client.publish("work", encode(item));
  },
};

/** A lone worker takes nothing from others by fetching ahead. `fetch()` would wait for a full batch, or for a second. */
async function pullAhead(consumer: Consumer, size: number, handle: Handle): Promise<void> {
  await consumer.consume({
    max_messages: prefetchItems,
    callback: inSerialBatches<JsMsg>(size, async (messages) => {
      await handle(messages.map(decode));
      messages.at(-1)?.ack();
    }),
  });
}

/** A worker of a pool fetches nothing ahead, so that no item waits beside an idle worker. */
async function pullWhenIdle(consumer: Consumer, handle: Handle): Promise<never> {
  for (;;) {
    const message = await consumer.next();
    if (message === null) continue;
    await handle([decode(message)]);
    message.ack();
  }
}

/** Returns a function that takes messages. Those that have arrived are handled in batches, one batch at a time. */
function inSerialBatches<Message>(
  size: number,
  handle: (messages: readonly Message[]) => Promise<void>,
): (message: Message) => void {
  const arrived: Message[] = [];
  let isRunning = false;
  async function run(): Promise<void> {
    while (arrived.length > 0) await handle(arrived.splice(0, size));
    isRunning = false;
  }
  return (message) => {
    arrived.push(message);
    if (isRunning) return;
    isRunning = true;
    queueMicrotask(run); // after the other messages of the same packet
  };
}
