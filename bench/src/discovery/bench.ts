import { networkId } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { OwnEntry, openEntry, signEntry } from "../../../packages/discovery/src/catalog/entry.ts";
import type { BenchOptions } from "../options.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { fitLine, median } from "../statistics.ts";
import { measurePartial } from "./partial.ts";
import { measureProcesses } from "./processes.ts";
import { Simulation } from "./simulation.ts";

const sizes = [10, 100, 1_000, 5_000] as const;

/** Nodes that use one whose machine ends. */
const usersMax = 5;

/** The idle costs by size, as far as this run has measured them. */
const measured = new Map<number, Figures>();

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  ...sizes.map((count) => ({
    name: `nodes-${count}`,
    run: (options: BenchOptions) => measure(count, options),
  })),
  { name: "growth", run: growth },
  ...sizes.map((count) => ({ name: `start-${count}`, run: () => start(count) })),
  ...sizes.map((count) => ({ name: `partition-${count}`, run: () => partition(count) })),
  ...sizes
    .slice(1)
    .map((count) => ({ name: `partial-${count}`, run: () => measurePartial(count) })),
  ...[20, 100].map((count) => ({
    name: `processes-${count}`,
    run: (options: BenchOptions, seats: Seats) => measureProcesses(count, options, seats),
  })),
];

/** A running network, in which nodes join, change and end, and then nothing happens. */
async function measure(count: number, { quick }: BenchOptions): Promise<Figures> {
  const cpu = process.cpuUsage();
  const simulation = new Simulation(count, true);
  const { world } = simulation.net;
  await world.run(quick ? 5_000 : 30_000);
  const rounds = quick || count < 20 ? 1 : 3;
  const joins = await repeat(rounds, () => join(simulation));
  const changes = await repeat(5, () => change(simulation));
  const crashes = await repeat(rounds, () => crash(simulation, "dead"));
  const vanishings = await repeat(rounds, () => crash(simulation, "silent"));
  const losses = await repeat(rounds, () => lose(simulation, "silent"));
  const endings = await repeat(rounds, () => lose(simulation, "dead"));
  // Connections that were only used to compare catalogs end after a minute.
  await world.run(quick ? 5_000 : 90_000);
  const idle = await idleCost(simulation, quick ? 5 : 30);
  measured.set(count, idle);
  return {
    joinedMaxMs: Math.max(...joins),
    changedMs: median(changes),
    changedMaxMs: Math.max(...changes),
    crashedMaxMs: Math.max(...crashes),
    vanishedMaxMs: Math.max(...vanishings),
    lostMaxMs: Math.max(...losses),
    endedMaxMs: Math.max(...endings),
    ...idle,
    simulationCpuS: cpuSeconds(cpu),
  };
}

/** The time until a new node has found what it needs. */
async function join(simulation: Simulation): Promise<number> {
  const node = simulation.join();
  return simulation.until(() => node.hasFound);
}

/** All nodes start at one moment: the time until each has found what it needs, and until each knows all. */
async function start(count: number): Promise<Figures> {
  const cpu = process.cpuUsage();
  const simulation = new Simulation(count, false);
  const found = (share: number) => (): boolean =>
    simulation.nodes.filter(({ hasFound }) => hasFound).length >= share * count;
  const found99Ms = await simulation.until(found(0.99));
  const foundMs = found99Ms + (await simulation.until(found(1)));
  const completeMs = foundMs + (await simulation.until(() => simulation.isComplete));
  return {
    found99Ms,
    foundMs,
    completeMs,
    kilobytes: Math.round(simulation.sent.bytes / count / 1_000),
    simulationCpuS: cpuSeconds(cpu),
  };
}

async function repeat(rounds: number, run: () => Promise<number>): Promise<readonly number[]> {
  const results: number[] = [];
  for (let round = 0; round < rounds; round++) results.push(await run());
  return results;
}

/** The time until 99 % of the nodes know that a random one has changed. */
async function change(simulation: Simulation): Promise<number> {
  const { entries, up } = simulation;
  const { catalog, number } = simulation.pick();
  const before = entries.newest(number);
  catalog.change();
  const isSpread = (): boolean => {
    const now = entries.newest(number);
    return now !== before && (now?.holders ?? 0) >= 0.99 * up.length;
  };
  return simulation.until(isSpread);
}

/** The time until 99 % of the nodes have removed a random one that ended. */
async function crash(simulation: Simulation, state: "dead" | "silent"): Promise<number> {
  const { host, number } = simulation.pick();
  host.end(state);
  const { up } = simulation;
  const isGone = (): boolean =>
    up.filter(({ catalog }) => !catalog.has(number)).length >= 0.99 * up.length;
  return simulation.until(isGone, 120_000);
}

/** The time until all nodes that use a random one that ended, such as consumers of its stream, have removed it. */
async function lose(simulation: Simulation, state: "dead" | "silent"): Promise<number> {
  const { host, number } = simulation.pick();
  const users = simulation.up.filter((node) => node.number !== number).slice(-usersMax);
  const connected = users.map((user) => user.host.context.connect(host.address));
  await simulation.net.world.settle(Promise.all(connected));
  host.end(state);
  return simulation.until(() => users.every(({ catalog }) => !catalog.has(number)));
}

/** Bytes, messages and processor time of a node a second while nothing changes. */
async function idleCost(simulation: Simulation, seconds: number): Promise<Figures> {
  const { up } = simulation;
  const before = { ...simulation.sent, learned: simulation.learned };
  const cpu = process.cpuUsage();
  await simulation.net.world.run(seconds * 1_000);
  const coreUs = cpuSeconds(cpu) * 1e6;
  const { bytes, messages } = simulation.sent;
  const entries = simulation.learned - before.learned;
  const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0);
  const each = (total: number): number => Math.round((total / up.length) * 10) / 10;
  return {
    idleBytes: each((bytes - before.bytes) / seconds),
    idleMessages: each((messages - before.messages) / seconds),
    idleEntries: each(entries / seconds),
    idleCpuUs: each((coreUs + entries * entryCpuUs()) / seconds),
    pingBytes: each(sum(up.map(({ host }) => host.pings.bytes))),
    connections: each(sum(up.map(({ host }) => host.connectionCount))),
  };
}

/** Processor time to verify and decode an entry, which the simulation leaves out. */
function entryCpuUs(): number {
  const identity = ed25519.identity(new Uint8Array(32).fill(1));
  const own = new OwnEntry({
    peer: identity.peer,
    network: networkId("bench"),
    nowMs: 1,
    tags: ["region-1", "worker"],
    addresses: ["/ip4/10.0.0.1/tcp/4000"],
  });
  const { bytes } = signEntry(own.next(1), { identity, gone: false, repeatMs: 15_000 });
  const open = (times: number): void => {
    for (let time = 0; time < times; time++) openEntry(bytes, ed25519);
  };
  open(200);
  const cpu = process.cpuUsage();
  open(500);
  return (cpuSeconds(cpu) * 1e6) / 500;
}

/** How idle costs grow with the number of nodes: as n to the power of each figure, fitted to this run. */
async function growth(): Promise<Figures> {
  const fitted = (["idleBytes", "idleMessages", "idleCpuUs", "pingBytes"] as const).map((name) => {
    const points = [...measured].map(([count, figures]) => {
      return [Math.log(count), Math.log(Math.max(1, figures[name] ?? 1))] as const;
    });
    return [`${name}Exponent`, Math.round(fitLine(points).slope * 100) / 100] as const;
  });
  return Object.fromEntries(fitted);
}

/** Two halves that cannot reach each other for ten minutes: the time and bytes until all know all again. */
async function partition(count: number): Promise<Figures> {
  const cpu = process.cpuUsage();
  const simulation = new Simulation(count, true);
  await simulation.net.world.run(10_000);
  simulation.net.partition(({ peer }) => (simulation.entries.hostOf.get(peer) ?? 0) % 2);
  await simulation.net.world.run(600_000);
  const known = simulation.nodes.reduce((sum, { catalog }) => sum + catalog.size, 0);
  const before = { ...simulation.sent, learned: simulation.learned };
  simulation.net.partition(undefined);
  const healedMs = await simulation.until(() => simulation.isComplete);
  return {
    knownMeanwhile: Math.round(known / count),
    healedMs,
    healingEntries: Math.round((simulation.learned - before.learned) / count),
    healingKilobytes: Math.round((simulation.sent.bytes - before.bytes) / count / 1_000),
    simulationCpuS: cpuSeconds(cpu),
  };
}

function cpuSeconds(since: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(since);
  return (user + system) / 1e6;
}
