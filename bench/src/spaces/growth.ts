import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Child } from "../processes/child.ts";
import type { BenchCase } from "../run-cases.ts";
import { sum } from "../statistics.ts";
import type { GrowthCalls, Holdings } from "./calls.ts";
import { measure, prepare } from "./processes.ts";

const spaces = Array.from({ length: 12 }, (_, at) => `space-${at + 1}`);
const [few, many] = [3, 6];
/** The writes to each space in a second. Six data nodes and the client have to sustain it on two cores. */
const perSecond = 20;
/** A network counts as settled once nothing has moved for longer than the ten seconds that the planner waits. */
const stillMs = 12_000;
/** This only ends a run that hangs. */
const waitMsMax = 600_000;

type Process = Child<GrowthCalls>;
type Machine = { readonly child: Process; readonly peer: string };

/** Twelve equal spaces are under a fixed load, while three data nodes become six, and three again. */
export const growthCase: BenchCase = {
  name: "grow-and-drain",
  async run({ quick }, seats) {
    await using stack = new AsyncDisposableStack();
    const { folder, program } = await prepare(seats, stack, "growth-process.ts");
    const secret = randomBytes(32).toString("hex");
    const seeds: string[] = [];
    const startMachine = async (number: number): Promise<Machine> => {
      const name = `db-${number}`;
      const child = seats.start<GrowthCalls>(program, name);
      const { invite, peer } = await child.call("open", {
        secret,
        seeds,
        dir: join(folder, name),
        tags: [name],
        founders: ["db-1", "db-2", "db-3"],
        space: ["default", ...spaces],
      });
      if (number <= few) seeds.push(invite);
      return { child, peer };
    };
    const startMachines = (first: number, last: number): Promise<Machine[]> =>
      Promise.all(Array.from({ length: last - first + 1 }, (_, at) => startMachine(first + at)));

    const founders = [await startMachine(1), ...(await startMachines(2, few))];
    const client = seats.start<GrowthCalls>(program, "client");
    await client.call("open", { secret, seeds });
    await whenSettled(client, founders);
    const load = { spaces, entries: quick ? 2_000 : 10_000, perSecond };
    await client.call("startLoad", load, waitMsMax);
    const windowMs = quick ? 15_000 : 60_000;
    const measureBusiest = async (machines: readonly Machine[]) => {
      const children = machines.map(({ child }) => child);
      const { busiestCpuMs, tookMs } = await measure(children, () => sleep(windowMs));
      const holdings = await readHoldings(client, machines);
      return {
        cpuMsPerSecond: (busiestCpuMs * 1e3) / tookMs,
        megabytes: Math.max(...holdings.map((held) => sum(held.map(({ bytes }) => bytes)))) / 1e6,
      };
    };
    // Until its code is compiled, a data node costs several times as much.
    await sleep(windowMs);
    const before = await measureBusiest(founders);

    const grownFromMs = performance.now();
    const newcomers = await startMachines(few + 1, many);
    const grownAtMs = await whenSettled(client, [...founders, ...newcomers]);
    // The new machines must be as warm as the first three were, and each gets only half as many writes.
    await sleep(2 * windowMs);
    const grown = await measureBusiest([...founders, ...newcomers]);

    const drainedFromMs = performance.now();
    await Promise.all(newcomers.map(({ child }) => child.call("leave", null, waitMsMax)));
    const drainedAtMs = performance.now();
    await Promise.all(newcomers.map(({ child }) => child.stop()));
    await whenSettled(client, founders);
    const after = await measureBusiest(founders);

    // Three data nodes are measured twice, and the lower figure counts, so that warming up cannot flatter the ratio.
    const threeCpuMsPerSecond = Math.min(before.cpuMsPerSecond, after.cpuMsPerSecond);
    return {
      ...(await client.call("stopLoad", null, waitMsMax)),
      growSeconds: (grownAtMs - grownFromMs) / 1e3,
      drainSeconds: (drainedAtMs - drainedFromMs) / 1e3,
      threeMegabytes: before.megabytes,
      sixMegabytes: grown.megabytes,
      liveBytesShare: grown.megabytes / before.megabytes,
      threeCpuMsPerSecond,
      sixCpuMsPerSecond: grown.cpuMsPerSecond,
      cpuShare: grown.cpuMsPerSecond / threeCpuMsPerSecond,
    };
  },
};

function readHoldings(client: Process, machines: readonly Machine[]): Promise<Holdings[]> {
  return Promise.all(machines.map(({ peer }) => client.call("holdings", peer)));
}

/** Waits until every machine holds something and nothing moves any more. Returns the time of the last change. */
async function whenSettled(client: Process, machines: readonly Machine[]): Promise<number> {
  let last = { layout: "", atMs: 0 };
  for (const endMs = performance.now() + waitMsMax; performance.now() < endMs; await sleep(500)) {
    // The client may not have heard of a new machine yet.
    const holdings = await readHoldings(client, machines).catch(() => []);
    const layout = JSON.stringify(holdings, ["space", "isLeader"]);
    if (layout !== last.layout) last = { layout, atMs: performance.now() };
    const replicas = holdings.flat();
    const isWhole = spaces.every((name) => {
      const its = replicas.filter(({ space }) => space === name);
      return its.length === few && its.some(({ isLeader }) => isLeader);
    });
    const isSpread = holdings.every((held) => held.some(({ space }) => spaces.includes(space)));
    if (isWhole && isSpread && performance.now() - last.atMs >= stillMs) return last.atMs;
  }
  throw new Error(`the data nodes have not settled: ${last.layout}`);
}
