import { discovery } from "@mosaik/discovery";
import { InMemoryMeter, rawCodec } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import { type Consumer, defineStream, type Producer, streams } from "@mosaik/streams";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import type { Answers } from "../processes/calls.ts";
import { cpuUs, nowUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls, StreamName } from "./calls.ts";

const definitions = {
  quotes: defineStream("quotes", { codec: msgpackCodec }),
  timed: defineStream("timed", { codec: rawCodec }),
  bulk: defineStream("bulk", { codec: rawCodec }),
} as const;
const symbols = Array.from({ length: 100 }, (_, index) => `SYMBOL-${index}`);
const bulkItem = new Uint8Array(64 * 1024);

const services = { discovery: discovery(), streams: streams() };
const start = (seeds: readonly string[], meter: InMemoryMeter) =>
  composeNode({
    network: "bench",
    seeds,
    telemetry: () => ({ meter }),
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services,
  });

const meter = new InMemoryMeter();
let node: Awaited<ReturnType<typeof start>> | undefined;
const producers = new Map<StreamName, Producer<unknown>>();
const consumers = new Map<StreamName, Consumer<unknown>[]>();
const latencies: number[] = [];

const many: Producer<Uint8Array>[] = [];
/** Items that a stream of many gets at a time. */
const burstItems = 64;
const burstsPerTurn = 16;

/** An item, and a number that is unique among the items of its stream. */
function itemOf(stream: StreamName, number: number): unknown {
  if (stream === "bulk") return bulkItem;
  if (stream === "timed") {
    const item = new Uint8Array(64);
    new DataView(item.buffer).setFloat64(0, nowUs());
    return item;
  }
  const symbol = symbols[number % symbols.length];
  return { symbol, price: number / 7, quantity: 1_000 + number, at: 1_700_000_000_000 + number };
}

const answers: Answers<Calls> = {
  open: async ({ seeds }) => {
    node = await start(seeds, meter);
    if (seeds.length > 0) return "";
    const lag = { policy: "drop-oldest", itemsMax: 1_000, bytesMax: 1024 * 1024 } as const;
    const wait = { policy: "wait" } as const;
    for (const name of ["quotes", "timed", "bulk"] as const) {
      const priority = name === "bulk" ? "low" : "normal";
      const options = { priority, lag: name === "timed" ? lag : wait } as const;
      const definition = definitions[name] as typeof definitions.quotes; // items are made to fit
      producers.set(
        name,
        node.streams.produce(definition, {
          ...options,
          onlineWhen: { atLeast: 0 },
          maxConsumersPerPeer: 1_024,
        }),
      );
    }
    return node.addresses[0] ?? "";
  },
  consume: async ({ stream, count, isReading, options }) => {
    const added: Consumer<unknown>[] = [];
    for (let index = 0; index < count; index++) {
      const definition = definitions[stream] as typeof definitions.quotes;
      const consumer = node?.streams.consume(definition, options);
      if (consumer === undefined) throw new Error("open a node first");
      added.push(consumer);
      if (isReading) void read(stream, consumer);
    }
    await Promise.all(added.map((consumer) => consumer.when.subscribed()));
    consumers.set(stream, [...(consumers.get(stream) ?? []), ...added]);
    return null;
  },
  leave: async (stream) => {
    await Promise.all((consumers.get(stream) ?? []).map((consumer) => consumer.close()));
    consumers.delete(stream);
    return null;
  },
  flow: async ({ stream, ms }) => {
    const producer = producerOf(stream);
    const [cpuBefore, sentBefore] = [cpuUs(), sentBytes()];
    const end = performance.now() + ms;
    let items = 0;
    while (performance.now() < end) {
      await producer.send(itemOf(stream, items++));
      for (let more = 0; more < 1_000; more++) {
        if (producer.trySend(itemOf(stream, items)) !== "sent") break;
        items++;
      }
      await new Promise(setImmediate);
    }
    const itemBytes = items * (4 + producer.definition.codec.encode(itemOf(stream, 1)).byteLength);
    return {
      items,
      cpuUs: (cpuUs() - cpuBefore) / items,
      sentBytes: sentBytes() - sentBefore,
      itemBytes,
    };
  },
  openMany: async ({ role, count }) => {
    const definitions = Array.from({ length: count }, (_, index) =>
      defineStream(`many-${index}`, { codec: rawCodec }),
    );
    if (role === "produce") {
      for (const definition of definitions) {
        const producer = node?.streams.produce(definition, { lag: { policy: "wait" } });
        if (producer !== undefined) many.push(producer);
      }
    } else {
      const added = definitions.flatMap((definition) => node?.streams.consume(definition) ?? []);
      for (const consumer of added) void read("quotes", consumer);
      await Promise.all(added.map((consumer) => consumer.when.subscribed()));
    }
    return null;
  },
  flowMany: async ({ count, ms }) => {
    const item = new Uint8Array(64);
    const [cpuBefore, sentBefore] = [cpuUs(), sentBytes()];
    const end = performance.now() + ms;
    let items = 0;
    for (let first = 0; performance.now() < end; first += burstsPerTurn) {
      const turn = Array.from({ length: burstsPerTurn }, (_, at) => many[(first + at) % count]);
      for (const producer of turn) {
        for (let more = 0; more < burstItems; more++, items++) {
          if (producer?.trySend(item) !== "sent") await producer?.send(item);
        }
      }
      // Items in long queues leave the caches of the processor: they cost more, in one stream or in many.
      await Promise.all(turn.map((producer) => producer?.flush()));
    }
    for (const producer of many) await producer.flush();
    const used = cpuUs() - cpuBefore;
    const itemBytes = items * (4 + item.byteLength);
    return { items, cpuUs: used / items, sentBytes: sentBytes() - sentBefore, itemBytes };
  },
  cpu: async () => cpuUs(),
  pace: async ({ ms, everyMs }) => {
    const end = performance.now() + ms;
    while (performance.now() < end) {
      producerOf("timed").trySend(itemOf("timed", 0));
      await new Promise((resolve) => setTimeout(resolve, everyMs));
    }
    return null;
  },
  latencies: async () => latencies.splice(0),
  position: async (stream) => producerOf(stream).position.sequence,
  memory: async () => {
    globalThis.gc?.();
    return process.memoryUsage().rss;
  },
  account: ({ stream, last }) =>
    Promise.all((consumers.get(stream) ?? []).map((consumer) => countAll(consumer, last))),
};

function producerOf(stream: StreamName): Producer<unknown> {
  const producer = producers.get(stream);
  if (producer === undefined) throw new Error("this one does not produce");
  return producer;
}

function sentBytes(): number {
  const sent = meter.snapshots.find(({ metric }) => metric.name === "mosaik_sent_bytes_total");
  return [...(sent?.numbers.values() ?? [])].reduce((sum, bytes) => sum + bytes, 0);
}

async function read(stream: StreamName, consumer: Consumer<unknown>): Promise<void> {
  for await (const items of consumer.batches()) {
    if (stream !== "timed") continue;
    const now = nowUs();
    for (const item of items as readonly Uint8Array[]) {
      latencies.push(now - new DataView(item.buffer, item.byteOffset).getFloat64(0));
    }
  }
}

/** Reads until the item with the sequence `last`. Returns the number of items and of missing ones. */
async function countAll(consumer: Consumer<unknown>, last: number): Promise<number> {
  let count = 0;
  for await (const delivery of consumer.deliveries()) {
    count += delivery.kind === "gap" ? (delivery.count ?? Number.NaN) : 1;
    if (delivery.kind === "item" && delivery.sequence === last) break;
  }
  return count;
}

serveCalls<Calls>(async () => answers, ["flow", "flowMany"]);
