import { discovery } from "@mosaik/discovery";
import type { Logger, PeerId } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { z } from "zod";
import {
  type NodeInit,
  SimulatedNetwork,
  type SimulatedNode,
  type SimulationInit,
} from "../../discovery/test/simulated-network.ts";
import {
  defineCustomMachine,
  type Group,
  GroupKey,
  groups,
  type JoinOptions,
  lanTimings,
} from "../src/index.ts";
import { peerOf } from "../src/raft/membership.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";

const services = () => ({ discovery: discovery(), groups: groups({ storage: "memory" }) });

/** A node of a simulated network. */
export type Node = SimulatedNode<ReturnType<typeof services>>;

/** A sum that writes its own snapshots. */
export class Tally {
  total = 0;

  snapshot(): Uint8Array[] {
    return [this.fingerprint()];
  }

  restore(chunk: Uint8Array): void {
    this.total = Number(decodeUtf8(chunk));
  }

  fingerprint(): Uint8Array {
    return encodeUtf8(String(this.total));
  }
}

/** The machine of most tests: a sum. */
export const Counter = defineCustomMachine("counter", {
  create: () => new Tally(),
  commands: { add: z.number(), fail: z.string() },
  apply: {
    add: (tally, amount) => (tally.total += amount),
    fail: (_, message): number => {
      throw new TypeError(message);
    },
  },
  query: { total: (tally) => tally.total },
});

/** The options of {@link Counter}, for tests that define a variant of it. */
export const counterRules = {
  create: () => new Tally(),
  commands: Counter.commands,
  apply: Counter.apply,
  query: Counter.query,
};

/** A handle to a group of counters. */
export type CounterGroup = Group<typeof Counter>;
type CounterOptions = JoinOptions & {
  readonly machine: Omit<typeof Counter, "previous"> & { readonly previous: unknown };
};

/** A key for tests, which repeats one byte. */
export function testKey(byte = 1): GroupKey {
  return GroupKey.of(new Uint8Array(16).fill(byte));
}

/** A simulated network of nodes with groups. */
export class Cluster extends SimulatedNetwork {
  readonly #keys = new Map<PeerId, Uint8Array>();

  /** Starts a node. */
  async node(init: NodeInit = {}): Promise<Node> {
    const { secretKey = this.world.random("keys").bytes(32) } = init;
    const node = await this.start(services(), { seededWith: "all", ...init, secretKey });
    this.#keys.set(node.peer, secretKey);
    return node;
  }

  /** The secret key of a node. */
  keyOf({ peer }: Node): Uint8Array {
    const key = this.#keys.get(peer);
    if (key === undefined) throw new Error("no such node");
    return key;
  }

  /** Starts a number of nodes that know each other. */
  async nodes(count: number): Promise<Node[]> {
    const nodes: Node[] = [];
    for (let at = 0; at < count; at++) nodes.push(await this.node());
    await Promise.all(
      nodes.map(({ discovery: own }) => own.when.discovered({ atLeast: count - 1 })),
    );
    return nodes;
  }

  /** Joins the counters' group. */
  join(
    node: Node,
    { machine = Counter, ...options }: Partial<CounterOptions> = {},
  ): Promise<CounterGroup> {
    // Earlier versions of a counter have the same types.
    return node.groups.join(machine as typeof Counter, {
      key: testKey(),
      storage: memoryStorage(),
      timings: lanTimings,
      founders: 1,
      participation: "normal", // also in a page, which observes by default
      ...options,
    });
  }

  /** Starts a group with a number of nodes, and waits until all of them are voters and online. */
  async group(
    count: number,
    options: Partial<CounterOptions> = {},
  ): Promise<{ nodes: Node[]; members: CounterGroup[] }> {
    const nodes = await this.nodes(count);
    const own = () => ({ storage: memoryStorage(), founders: count, ...options });
    const members = await Promise.all(nodes.map((node) => this.join(node, own())));
    await this.until(() => members.every(({ status: { value } }) => value.online), 20_000);
    return { nodes, members };
  }

  /** Waits until a condition holds, for a limited time in virtual milliseconds. */
  override until(holds: () => boolean, withinMs = 5_000): Promise<void> {
    return super.until(holds, withinMs);
  }
}

/** A log that adds its lines to a list, without their facts. */
export function logInto(lines: string[]): Logger {
  const add = (line: string): void => void lines.push(line);
  const log: Logger = { debug: add, info: add, warn: add, error: add, child: () => log };
  return log;
}

/** Runs a test in a simulated network; up to ten virtual minutes. */
export async function inCluster(
  test: (cluster: Cluster) => Promise<void>,
  init: SimulationInit = {},
): Promise<void> {
  const cluster = new Cluster({ latencyMs: [1, 3], ...init });
  await cluster.run(() => test(cluster));
}

/** The item at an index. Throws if there is none. */
export function at<Item>(items: readonly Item[], index: number): Item {
  const item = items[index];
  if (item === undefined) throw new Error("too few");
  return item;
}

/** The handle of the leader. */
export function leaderOf(members: readonly CounterGroup[]): CounterGroup {
  const leader = members.find(({ status: { value } }) => value.role === "leader");
  if (leader === undefined) throw new Error("the group has no leader");
  return leader;
}

/** The handles of the others. */
export function followersOf(members: readonly CounterGroup[]): CounterGroup[] {
  return members.filter(({ status: { value } }) => value.role !== "leader");
}

/** The node of a handle. */
export function nodeOf(nodes: readonly Node[], group: CounterGroup): Node {
  const node = nodes.find(({ peer }) => group.me.startsWith(peer));
  if (node === undefined) throw new Error("no such node");
  return node;
}

/** The peers of handles. */
export function peersOf(groups: readonly Pick<CounterGroup, "me">[]): PeerId[] {
  return groups.map(({ me }) => me.slice(0, 64) as PeerId); // a member id begins with its peer's
}

/** The peer id of a member's node. */
export function peerOfMember({ me }: Pick<Group, "me">): PeerId {
  return peerOf(me) as PeerId; // a member id starts with its peer id
}

/** The options of a command that gets a log entry of its own, because no other command has its signal. */
export function ownEntry(): { signal: AbortSignal } {
  return { signal: new AbortController().signal };
}
