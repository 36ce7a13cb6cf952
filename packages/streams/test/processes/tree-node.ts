import { discovery } from "@mosaik/discovery";
import { rawCodec } from "@mosaik/primitives";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { defineStream, streams } from "../../src/index.ts";

/** The stream of the test with real processes. */
export const Numbers = defineStream<Uint8Array>("numbers", { codec: rawCodec });

/** Starts a node on this machine. */
export function startNode(seeds: readonly string[]) {
  return composeNode({
    network: "tree",
    seeds,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), streams: streams() },
  });
}

/** The figures of one consumer so far. */
export interface Received {
  /** Sequence of the next item. */
  next: number;
  /** Items that are known to be missing, and those out of order. */
  missed: number;
}

/** Consumes the stream with a node of its own. */
export async function consume(seeds: readonly string[]) {
  const node = await startNode(seeds);
  const consumer = node.streams.consume(Numbers);
  const figures: Received = { next: -1, missed: 0 };
  void (async () => {
    for await (const delivery of consumer.deliveries()) {
      if (delivery.kind === "gap") figures.missed += delivery.count ?? 1;
      else {
        if (figures.next >= 0 && delivery.sequence !== figures.next) figures.missed++;
        figures.next = delivery.sequence + 1;
      }
    }
  })();
  await consumer.when.subscribed();
  return { figures, closing: () => node.close() };
}
