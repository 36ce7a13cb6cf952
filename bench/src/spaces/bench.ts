import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { compareSamples } from "../compare-sides.ts";
import type { Child } from "../processes/child.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { waitUntil } from "../size/measure.ts";
import { inTurns } from "../turns.ts";
import type { Calls, DataSet } from "./calls.ts";
import { growthCase } from "./growth.ts";
import { measure, prepare } from "./processes.ts";

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  moveCase("move-entries", { kind: "map", count: 100_000, valueBytes: 100 }),
  moveCase("move-values", { kind: "map", count: 60, valueBytes: 300_000 }),
  moveCase("move-jobs", { kind: "queue", count: 40_000 }),
  growthCase,
];

const twoSpaces = ["default", "other"] as const;
const dataNodesPerSpace = 3;
/** A full run has this many times the work of a quick run in each round. */
const fullFactor = 5;

type Process = Child<Calls>;

/** Creates a folder that is removed with the stack, and returns it with a function that starts networks in it. */
async function prepareNetworks(seats: Seats, stack: AsyncDisposableStack) {
  const { folder, program } = await prepare(seats, stack, "process.ts");

  /** Starts three data nodes for each space, and two clients. */
  const startNetwork = async (side: string, spaces: readonly string[]) => {
    const secret = randomBytes(32).toString("hex");
    const seeds: string[] = [];
    const start = (role: string): Process => seats.start<Calls>(program, `${side}-${role}`);
    const dataNodes = spaces.map((space) =>
      Array.from({ length: dataNodesPerSpace }, (_, at) => start(`${space}-${at}`)),
    );
    const clients = [start("client-0"), start("client-1")] as const;
    const places = spaces.flatMap((space, index) =>
      (dataNodes[index] ?? []).map((child) => ({
        child,
        space,
        dir: join(folder, `${child.pid}`),
      })),
    );
    for (const { child, ...place } of places)
      seeds.push(await child.call("open", { secret, seeds: seeds.slice(0, 1), ...place }));
    await Promise.all(clients.map((client) => client.call("open", { secret, seeds })));
    await Promise.all(dataNodes.map((members) => leaderOf(members)));
    return { dataNodes, clients };
  };
  return { folder, startNetwork };
}

/** Waits until all data nodes of a space are online and vote, in the given instance if any, and returns their leader. */
async function leaderOf(members: readonly Process[], instance?: string) {
  for (const endMs = Date.now() + 120_000; Date.now() < endMs; await sleep(25)) {
    const views = await Promise.all(members.map((member) => member.call("membership", null)));
    const leader = views.find((view) => view?.isLeader);
    const areReady = views.every(
      (view) =>
        view?.isOnline &&
        view.voters === members.length &&
        view.instance === (instance ?? view.instance),
    );
    if (leader && areReady) return leader;
  }
  throw new Error("the data nodes of a space have not found each other");
}

/** Waits until the data nodes have finished their work in the background, such as removing what has moved away. */
function whenIdle(dataNodes: readonly Process[]): Promise<void> {
  return waitUntil("the data nodes are idle", async () => {
    const { allCpuMs } = await measure(dataNodes, () => sleep(250));
    return allCpuMs <= 10 * dataNodes.length;
  });
}

function figuresOf(sides: readonly string[], found: readonly (readonly Figures[])[]): Figures {
  const samplesOf = (rounds: readonly Figures[]) =>
    Object.fromEntries(
      Object.keys(rounds[0] ?? {}).map((name) => [
        name,
        rounds.map((one) => one[name] ?? Number.NaN),
      ]),
    );
  return compareSamples(sides, found.map(samplesOf));
}

/** A data set is moved back and forth between two spaces. In turns with that, its space is backed up and restored. */
function moveCase(name: string, quickSet: DataSet): BenchCase {
  const run: BenchCase["run"] = async ({ quick }, seats) => {
    await using stack = new AsyncDisposableStack();
    const { folder, startNetwork } = await prepareNetworks(seats, stack);
    const { dataNodes, clients } = await startNetwork("two", twoSpaces);
    const [operator, bystander] = clients;
    const all = dataNodes.flat();
    await operator.call("fill", { ...quickSet, count: quickSet.count * (quick ? 1 : fullFactor) });
    let home: 0 | 1 = 0;

    const move = async (): Promise<Figures> => {
      const from = twoSpaces[home];
      home = home === 0 ? 1 : 0;
      const to = twoSpaces[home];
      await bystander.call("startWriting", [from, to]);
      const { result, allCpuMs } = await measure(all, () => operator.call("move", { to }));
      const [sourceWaitMs = Number.NaN, targetWaitMs = Number.NaN] = await bystander.call(
        "stopWriting",
        null,
      );
      const { pausedMs: copyMs, estimateMs, entries, bytes } = result;
      const dataMegabytes = bytes / 1e6;
      return { entries, dataMegabytes, copyMs, estimateMs, allCpuMs, sourceWaitMs, targetWaitMs };
    };
    const backUpAndRestore = async (): Promise<Figures> => {
      const members = dataNodes[home] ?? [];
      const request = { ...(await leaderOf(members)), file: join(folder, "backup") };
      const { tookMs, allCpuMs } = await measure(all, async () =>
        leaderOf(members, await operator.call("backUpAndRestore", request)),
      );
      return { copyMs: tookMs, allCpuMs };
    };
    const found = await inTurns([move, backUpAndRestore], quick ? 2 : 6, async (turn) => {
      await whenIdle(all);
      return turn();
    });
    return figuresOf(["ours", "backup"], found);
  };
  return { name, run };
}
