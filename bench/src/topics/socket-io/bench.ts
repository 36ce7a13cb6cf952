import { compareSides } from "../../compare-sides.ts";
import type { BenchOptions } from "../../options.ts";
import type { Child } from "../../processes/child.ts";
import { nowUs } from "../../processes/clock.ts";
import type { Figures, Seats } from "../../run-cases.ts";
import { inTurns } from "../../turns.ts";
import { type Server, serverCpuUs, startSides } from "../servers.ts";
import {
  type ClientCalls,
  type Load,
  rooms,
  type ServerCalls,
  type SideName,
  servers,
} from "./calls.ts";

const serverProgram = new URL("./server.ts", import.meta.url);
const clientsProgram = new URL("./clients.ts", import.meta.url);
/** Broadcasts of each server in a second while latencies are measured: a light load, and the same for all sides. */
const steadyPerSecond = 400;
/** An event that has not come after this time is lost. */
const arrivalTimeoutMs = 20_000;

/** The processes of one side. */
interface Team {
  readonly servers: readonly Child<ServerCalls>[];
  readonly clients: Child<ClientCalls>;
  readonly redis: Server | undefined;
  readonly roomSize: number;
}

/** Three Socket.IO servers broadcast to rooms of `roomSize` clients, each on another server; the sides take turns. */
export async function measureBroadcasts(
  roomSize: number,
  options: BenchOptions,
  seats: Seats,
): Promise<Figures> {
  await using sides = await startSides<SideName>(["ours", "redis", "redisSharded"], options, seats);
  const teams = await Promise.all(
    sides.names.map((side) => startTeam(seats, side, roomSize, sides.servers.get(side))),
  );
  const [rounds, ms] = options.quick ? [3, 300] : [7, 2_000];
  await inTurns(teams, 1, (team) => run(team, { ms: 4 * ms })); // a warm-up
  const found = await inTurns(teams, rounds, async (team) => {
    const { broadcastsPerSecond, cpuNs } = await run(team, { ms });
    const { p50us, p99us } = await run(team, { ms, perSecond: steadyPerSecond });
    return { broadcastsPerSecond, cpuNs, p50us, p99us };
  });
  return compareSides(sides.names, found);
}

async function startTeam(
  seats: Seats,
  side: SideName,
  roomSize: number,
  redis: Server | undefined,
): Promise<Team> {
  const clients = seats.start<ClientCalls>(clientsProgram, `${side}-clients`);
  const started = Array.from({ length: servers }, (_, index) =>
    seats.start<ServerCalls>(serverProgram, `${side}-server-${index + 1}`),
  );
  const ports: number[] = [];
  let address = redis?.address;
  for (const [index, server] of started.entries()) {
    const listening = await server.call("open", { side, index, address });
    address ??= listening.address;
    ports.push(listening.port);
  }
  await clients.call("connect", { ports, roomSize });
  await Promise.all(started.map((server) => server.call("ready", { clients: rooms * roomSize })));
  return { servers: started, clients, redis, roomSize };
}

/** Lets all servers broadcast for a while, and waits until the clients have checked every event. */
async function run(team: Team, load: Load) {
  const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0);
  const usedUs = async (): Promise<number> =>
    sum(await Promise.all(team.servers.map((server) => server.call("cpuUs", null)))) +
    (await serverCpuUs(team.redis));
  const beforeUs = await usedUs();
  const startUs = nowUs();
  const broadcasts = sum(
    await Promise.all(team.servers.map((server) => server.call("load", load))),
  );
  const events = broadcasts * team.roomSize;
  const { lastUs, p50us, p99us } = await team.clients.call("arrived", { events }, arrivalTimeoutMs);
  return {
    broadcastsPerSecond: (broadcasts * 1e6) / (lastUs - startUs),
    cpuNs: (((await usedUs()) - beforeUs) * 1e3) / broadcasts,
    p50us,
    p99us,
  };
}
