import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createProcessReaper } from "@mosaik/testing/processes";
import { compareSides } from "../compare-sides.ts";
import { hasRedis, startRedis } from "../jobs/redis.ts";
import type { BenchOptions } from "../options.ts";
import type { Child } from "../processes/child.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { startBroker } from "../streams/broker.ts";
import { inTurns } from "../turns.ts";
import type { Calls, Processed, SideName } from "./calls.ts";

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  ...[64, 1_024].map((itemBytes) => ({
    name: `share-${itemBytes}`,
    run: (options: BenchOptions, seats: Seats) => measureRate(options, seats, itemBytes),
  })),
  { name: "killed-member", run: measureKilledMember },
];

const program = new URL("./worker.ts", import.meta.url);
const membersCount = 8;
const lookEveryMs = 5;

/** The processes of one side. */
interface Team {
  readonly producer: Child<Calls>;
  readonly members: readonly Child<Calls>[];
}

/** The servers of the other sides. */
interface Servers extends AsyncDisposable {
  readonly addresses: Readonly<Partial<Record<SideName, string>>>;
}

async function startServers(sides: readonly SideName[], { met }: BenchOptions): Promise<Servers> {
  const folder = await mkdtemp(join(tmpdir(), "bench-sharing-"));
  const reaper = createProcessReaper("bench sharing", folder);
  const nats = sides.includes("nats") ? await startBroker() : undefined;
  if (nats !== undefined) met(nats.version);
  const redis =
    sides.includes("redis") && hasRedis(met)
      ? await startRedis(folder, "everysec", reaper)
      : undefined;
  if (sides.includes("nats") && nats === undefined) {
    console.error("NATS left out: no nats-server on the PATH");
  }
  if (sides.includes("redis") && redis === undefined) {
    console.error("Redis left out: no redis-server on the PATH");
  }
  return {
    addresses: { ...(nats && { nats: nats.address }), ...(redis && { redis }) },
    async [Symbol.asyncDispose]() {
      await nats?.close();
      await reaper.close();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

async function startTeam(
  side: SideName,
  seats: Seats,
  init: { readonly itemBytes: number; readonly members: number; readonly address?: string },
): Promise<Team> {
  const { itemBytes, members: count, address } = init;
  const producer = seats.start<Calls>(program, `${side}-producer`);
  const addresses = address === undefined ? [] : [address];
  const found = await producer.call("open", { side, addresses, itemBytes });
  const members = Array.from({ length: count }, (_, index) =>
    seats.start<Calls>(program, `${side}-member-${index + 1}`),
  );
  for (const member of members) {
    await member.call("open", { side, addresses: [found], itemBytes });
    await member.call("join", null);
  }
  await producer.call("ready", { members: count });
  return { producer, members };
}

/** Items from one producer to a group of eight members; the sides take turns. */
async function measureRate(
  options: BenchOptions,
  seats: Seats,
  itemBytes: number,
): Promise<Figures> {
  const wanted = selectSides<SideName>(["ours", "nats", "redis"], options.sides);
  await using servers = await startServers(wanted, options);
  const sides = wanted.filter((side) => side === "ours" || side in servers.addresses);
  const teams = new Map<SideName, Team>();
  for (const side of sides) {
    const address = servers.addresses[side];
    const init = { itemBytes, members: membersCount, ...(address && { address }) };
    teams.set(side, await startTeam(side, seats, init));
  }
  const rate = async (side: SideName, ms: number) => {
    const team = teams.get(side);
    if (team === undefined) throw new Error(`${side} has not started`);
    const { items, sum, startUs } = await team.producer.call("load", { ms });
    const processed = async (reset: boolean): Promise<Processed> => {
      const all = await Promise.all(
        team.members.map((member) => member.call("processed", { reset })),
      );
      return {
        items: all.reduce((total, one) => total + one.items, 0),
        sum: all.reduce((total, one) => total + one.sum, 0),
        lastUs: Math.max(...all.map(({ lastUs }) => lastUs)),
      };
    };
    while ((await processed(false)).items < items) await sleep(lookEveryMs);
    const result = await processed(true);
    if (result.items !== items || result.sum !== sum) {
      throw new Error(`${side}: ${items} items were sent, and ${result.items} processed`);
    }
    return { itemsPerSecond: (items * 1e6) / (result.lastUs - startUs) };
  };
  const [rounds, ms] = options.quick ? [3, 500] : [7, 2_000];
  for (const side of sides) await rate(side, 2_000); // a warm-up
  const found = await inTurns(sides, rounds, (side) => rate(side, ms));
  await seats.stop(); // before the servers
  return compareSides(sides, found);
}

/** The time from the death of a member until another one has the item that it was working on. */
async function measureKilledMember(options: BenchOptions, seats: Seats): Promise<Figures> {
  const found = await inTurns(["ours"] as const, options.quick ? 1 : 3, async (side) => {
    const { producer, members } = await startTeam(side, seats, { itemBytes: 64, members: 2 });
    const started = members.map(async (member) => {
      await member.call("hasEndless", null);
      return member;
    });
    for (const one of started) one.catch(() => undefined); // that of the killed one
    await producer.call("sendEndless", null);
    const first = await Promise.race(started);
    const killedMs = performance.now();
    await first.kill();
    await Promise.all(started.filter((_, index) => members[index] !== first));
    return { againMs: performance.now() - killedMs };
  });
  return compareSides(["ours"], found);
}
