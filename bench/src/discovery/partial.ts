import { type Discovery, discovery } from "@mosaik/discovery";
import { type Digest, digest, networkId, WatchSource } from "@mosaik/primitives";
import { sample } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import type { Figures } from "../run-cases.ts";
import { median } from "../statistics.ts";
import { type Host, SimulatedHosts } from "./network.ts";

const kind = "stream.producer";
const seedsMax = 5;
/** Nodes for each one with the full catalog. */
const nodesPerFull = 100;
/** Streams that a node looks for; each node offers one of its own. */
const neededStreams = 3;
/** Time between two looks at whether something has happened, ms. */
const lookMs = 20;

interface Node {
  readonly host: Host;
  readonly discovery: Discovery;
  readonly needs: readonly Digest[];
}

/**
 * Whole services of discovery that start at one moment, most of them with partial catalogs: the time until each has
 * found what it needs, until those concerned know of a change and of a crash, and what each kind of node costs.
 */
export async function measurePartial(count: number): Promise<Figures> {
  const cpu = process.cpuUsage();
  const net = new SimulatedHosts(count);
  const { world } = net;
  const fullCount = Math.ceil(count / nodesPerFull);
  const streams = Array.from({ length: count }, (_, at) => digest("stream", String(at)));
  const nodes: Node[] = [];
  for (const [at, stream] of streams.entries()) {
    const started = await start(net, at < fullCount ? "full" : "partial", fullCount);
    started.discovery.offer(kind, stream);
    const others = sample(net.random, streams, neededStreams + 1).filter((id) => id !== stream);
    nodes.push({ ...started, needs: others.slice(0, neededStreams) });
  }
  const until = async (all: readonly Node[], holds: (node: Node) => boolean): Promise<number> => {
    const startedAtMs = world.elapsedMs;
    for (let left = all; ; await world.run(lookMs)) {
      left = left.filter((node) => !holds(node));
      const tookMs = Math.round(world.elapsedMs - startedAtMs);
      if (left.length === 0) return tookMs;
      if (tookMs >= 60_000) return Number.NaN;
    }
  };
  const peersOf = (node: Node) => node.discovery.catalog.value.peers;
  const foundMs = await until(nodes, ({ discovery: { catalog }, needs }) =>
    needs.map((id) => catalog.value.offering(kind, id)).every((found) => found.length > 0),
  );
  const [full, partial] = [nodes.slice(0, fullCount), nodes.slice(fullCount)];
  const startKilobytes = Math.round(bytesOf(nodes) / count / 1_000);
  // Connections that were only used to join end after a minute.
  await world.run(90_000);
  const [fullBefore, partialBefore] = [bytesOf(full), bytesOf(partial)];
  await world.run(30_000);
  const idle = {
    idleFullBytes: Math.round((bytesOf(full) - fullBefore) / full.length / 30),
    idlePartialBytes: Math.round((bytesOf(partial) - partialBefore) / partial.length / 30),
    partialEntries: median(partial.map((node) => peersOf(node).size)),
  };

  const times: [changed: number[], crashed: number[]] = [[], []];
  for (const { host, discovery: own } of sample(net.random, partial, 5)) {
    const concerned = nodes.filter(
      (node) => node.host.state === "up" && peersOf(node).has(host.peer),
    );
    own.addTags("changed");
    times[0].push(
      await until(concerned, (node) => peersOf(node).get(host.peer)?.tags.has("changed") !== false),
    );
    host.end("dead");
    times[1].push(await until(concerned, (node) => !peersOf(node).has(host.peer)));
  }
  const { user, system } = process.cpuUsage(cpu);
  return {
    foundMs,
    startKilobytes,
    ...idle,
    changedMaxMs: Math.max(...times[0]),
    crashedMaxMs: Math.max(...times[1]),
    simulationCpuS: (user + system) / 1e6,
  };
}

/** Starts the service on a new host. Signatures are made, but not checked. */
async function start(net: SimulatedHosts, catalog: "full" | "partial", fullCount: number) {
  const identity = ed25519.identity(net.random.bytes(32));
  const seeds = Array.from({ length: Math.min(seedsMax, fullCount) }, (_, at) => `/host/${at}`);
  const host = net.add(identity.peer, seeds);
  const nothing = { [Symbol.dispose]: () => {} };
  const context = {
    ...host.context,
    identity,
    ed25519: { ...ed25519, verify: () => true },
    networkId: networkId("bench"),
    tags: [],
    tickets: [],
    revocations: new WatchSource([]),
    isRevoked: () => false,
    coordinates: { settled: undefined, isOutdated: () => false },
    isLearnedAddress: () => false,
    setAddresses: () => {},
    onExit: () => nothing,
  };
  return { host, discovery: await discovery({ catalog }).create(context, {}) };
}

function bytesOf(nodes: readonly Node[]): number {
  return nodes.reduce((sum, { host }) => sum + host.sent.bytes, 0);
}
