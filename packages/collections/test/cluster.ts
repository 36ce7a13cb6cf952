import { discovery } from "@mosaik/discovery";
import { GroupKey, groups, lanTimings } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import type { PeerId } from "@mosaik/primitives";
import {
  type NodeInit,
  SimulatedNetwork,
  type SimulatedNode,
  type SimulationInit,
} from "../../discovery/test/simulated-network.ts";
import {
  type Collection,
  type CollectionDefinition,
  collections,
  type OpenOptions,
} from "../src/index.ts";

const services = () => ({ discovery: discovery(), groups: groups(), collections: collections() });

/** A node of a simulated network. */
export type Node = SimulatedNode<ReturnType<typeof services>>;

/** Default options of collections in tests. */
export type Opening = Partial<OpenOptions>;

/** A group key that repeats one byte. */
export function testKey(byte = 1): GroupKey {
  return GroupKey.of(new Uint8Array(16).fill(byte));
}

/** A simulated network of nodes with collections. */
export class Cluster extends SimulatedNetwork {
  readonly #keys = new Map<PeerId, Uint8Array>();

  /** Starts a node. `secretKey` restarts an earlier one. */
  async node(init: Pick<NodeInit, "secretKey" | "skewMs" | "log"> = {}): Promise<Node> {
    const { secretKey = this.world.random("keys").bytes(32) } = init;
    const node = await this.start(services(), { ...init, secretKey, seededWith: "all" });
    this.#keys.set(node.peer, secretKey);
    return node;
  }

  /** The secret key of a node. */
  keyOf({ peer }: Node): Uint8Array {
    const key = this.#keys.get(peer);
    if (key === undefined) throw new Error("no such node");
    return key;
  }

  /** Opens a collection for writing, by default on a new node. */
  async writer<Reader, Writer>(
    definition: CollectionDefinition<Reader, Writer>,
    options: Opening = {},
    node?: Node,
  ): Promise<Writer> {
    return (node ?? (await this.node())).collections.writer(definition, {
      preference: "normal", // also in a page, which observes by default
      ...opening(options),
    });
  }

  /** Opens a collection for reading, by default on a new node. */
  async reader<Reader, Writer>(
    definition: CollectionDefinition<Reader, Writer>,
    options: Opening = {},
    node?: Node,
  ): Promise<Reader> {
    return (node ?? (await this.node())).collections.reader(definition, opening(options));
  }

  /** Waits until collections are online. */
  async online(...all: readonly Pick<Collection<unknown, unknown>, "status">[]): Promise<void> {
    await this.until(() => all.every(({ status }) => status.value.online), 20_000);
  }

  /** Waits until collections have a version. */
  async reach(
    version: number,
    ...all: readonly Pick<Collection<unknown, unknown>, "when">[]
  ): Promise<void> {
    await this.within(60_000, Promise.all(all.map(({ when }) => when.reaches(version))));
  }

  /** Waits for a condition, at most this number of virtual milliseconds. */
  override until(holds: () => boolean, withinMs = 5_000): Promise<void> {
    return super.until(holds, withinMs);
  }
}

function opening(options: Opening): OpenOptions {
  return { key: testKey(), storage: memoryStorage(), timings: lanTimings, ...options };
}

/** Runs a test in a simulated network for at most ten virtual minutes. */
export async function inCluster(
  test: (cluster: Cluster) => Promise<void>,
  init: SimulationInit = {},
): Promise<void> {
  const cluster = new Cluster({ latencyMs: [1, 3], ...init });
  await cluster.run(() => test(cluster));
}
