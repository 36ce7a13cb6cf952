import { createNode, defineStream, type Node, superjsonCodec } from "mosaik";
import type { Load } from "../load.ts";
import type { Side } from "../side.ts";

/**
 * Streams through the public API. Typed items use `await send()` and `for await`, as a first program does. Raw items
 * use `trySend()` and `batches()`, which are the fastest calls.
 */
export const oursSide: Side = {
  async produce({ load, consumers }) {
    const node = await start([], consumers);
    // By default the producer follows the fastest of several consumers, but here every consumer must get every item.
    const options = consumers > 1 ? ({ lag: { policy: "wait" } } as const) : {};
    const producer = node.streams.produce(streamOf(load), options);
    return {
      address: node.invite(),
      ready: async () => {
        await producer.when.subscribed({ atLeast: consumers });
      },
      offer: (number, mark) => {
        if (load.schema !== undefined) return false; // the caller then awaits `send`
        const outcome = producer.trySend(load.item(number, mark));
        if (outcome !== "sent" && outcome !== "full") throw new Error(`the producer is ${outcome}`);
        return outcome === "sent";
      },
      send: (number, mark) => producer.send(load.item(number, mark)),
      flush: () => undefined, // the producer sends at the end of each turn of the event loop
      close: () => node.close(),
    };
  },

  async consume({ load, consumers }, address, arrivals) {
    const node = await start([address], consumers);
    const consumer = node.streams.consume(streamOf(load));
    const read = async (): Promise<void> => {
      if (load.schema !== undefined) {
        for await (const item of consumer) load.received(item, arrivals);
        return;
      }
      for await (const items of consumer.batches()) {
        for (const item of items) load.received(item, arrivals);
      }
    };
    read().catch((error: unknown) => arrivals.fail(String(error)));
    await consumer.when.subscribed();
    const closing = new AbortController();
    consumer.when.unsubscribed({ signal: closing.signal }).then(
      () => arrivals.fail("the subscription was lost"),
      () => undefined,
    );
    return {
      close: () => {
        closing.abort();
        return node.close();
      },
    };
  },
};

function streamOf({ codec, schema, ourCodec = superjsonCodec }: Load) {
  return defineStream<unknown>(
    "bench",
    schema === undefined ? { codec } : { schema, codec: ourCodec },
  );
}

function start(seeds: readonly string[], consumers: number): Promise<Node> {
  // With 17 processes on two cores, a process may get no turn for seconds, and must not count as lost.
  const patience = consumers > 4 ? { tuning: { connections: { maxSilenceMs: 60_000 } } } : {};
  return createNode({ network: "bench", listen: ["127.0.0.1:0"], mdns: false, seeds, ...patience });
}
