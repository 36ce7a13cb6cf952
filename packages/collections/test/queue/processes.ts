import { discovery } from "@mosaik/discovery";
import { groups, lanTimings } from "@mosaik/groups";
import { composeNode, type NodeHandle } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { z } from "zod";
import { collections, defineQueue, type QueueWriter } from "../../src/index.ts";
import { testKey } from "../cluster.ts";

/** The queue of the processes. */
export const Jobs = defineQueue<number, never>("jobs", {
  durability: "memory",
  schema: z.number(),
});

/** Starts a node over TCP, and opens the queue. */
export async function open(
  secretKey: Uint8Array,
  seeds: readonly string[],
  preference: "normal" | "observer",
): Promise<{ readonly node: NodeHandle; readonly queue: QueueWriter<number, never> }> {
  const node = await composeNode({
    network: "processes",
    seeds,
    secretKey,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), groups: groups(), collections: collections() },
  });
  const queue = await node.collections.writer(Jobs, {
    key: testKey(),
    timings: lanTimings,
    preference,
  });
  return { node, queue };
}
