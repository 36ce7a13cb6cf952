import { defineMessage } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import {
  composeNode,
  defineProtocol,
  type Link,
  type LinkListener,
  type NodeWith,
  type Service,
  type ServiceContext,
  type ServiceFactory,
} from "@mosaik/transport";
import * as v from "valibot";
import type { Cluster, ClusterNode } from "./cluster.ts";

/** A node that is in the network and says whatever it likes. */
export interface Rogue {
  readonly context: ServiceContext;
  readonly network: NodeWith<{ raw: ServiceFactory<RawService> }>;
}

interface RawService extends Service {
  readonly context: ServiceContext;
}

/** The messages that a rogue received on a link. */
export interface Heard<Value> {
  readonly messages: Value[];
  closed: string | undefined;
}

/** Starts a rogue that is connected with a node. */
export async function startRogue(cluster: Cluster, victim: ClusterNode): Promise<Rogue> {
  const { world } = cluster;
  const raw: ServiceFactory<RawService> = {
    dependencies: [],
    create: (context) => ({ context, close: async () => {} }),
  };
  const network = await world.settle(
    composeNode({
      network: "test",
      secretKey: new Uint8Array(32).fill(66),
      transport: cluster.memory.transport({ address: cluster.addressOf("rogue") }),
      services: { raw },
      tuning: { system: { clock: world.clock(), random: world.random("rogue"), ed25519 } },
    }),
  );
  const { context } = network.raw;
  await world.settle(context.connect(victim.address));
  return { context, network };
}

/** Remembers what comes on a link. */
export function listen<Value>(
  link: Link<Value>,
  heard: Heard<Value> = { messages: [], closed: undefined },
) {
  const listener: LinkListener<Value> = {
    message: (message) => void heard.messages.push(message),
    closed: ({ name }) => {
      heard.closed = name;
    },
  };
  link.listen(listener);
  return heard;
}

/** The gossip protocol as one that checks nothing would speak it. */
export const Unchecked = defineProtocol("discovery/gossip", {
  version: 1,
  message: defineMessage("anything", { maxBytes: 1024 * 1024, schema: v.unknown() }),
});
