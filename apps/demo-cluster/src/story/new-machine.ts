import { setTimeout as pause } from "node:timers/promises";
import { type PlacementReport, PlacementSection } from "@mosaik/store/internal";
import { defineMap, isMosaikError, type Node, type PeerId } from "mosaik";
import { z } from "zod";
import { dataNodeSpaces, patiently, spaceFounders } from "../shared-data.ts";
import { type Act, memberOf, type Stage } from "./act.ts";
import { poll } from "./polling.ts";

/** The pause between two writes to a space. */
const writeEveryMs = 100;
/** The planner does not wait longer than this for the answer of a data node. */
const answerMs = 3_000;
/** The planner spreads no load while data nodes are overloaded. The story gives them this long to recover. */
const overloadedMs = 30_000;

/** The reports of the data nodes, by name. */
type Reports = ReadonlyMap<string, PlacementReport["node"]>;

/** A fourth data node starts with the command of the other three, and replicas move to it while they are written to. */
export const newMachine: Act = {
  title: "a new machine starts with the same command, and takes its share",
  async play(stage) {
    const { checks, cluster } = stage;
    const stopping = new AbortController();
    const writers = Promise.all(
      dataNodeSpaces.map((space) => keepWriting(cluster.observer.node, space, stopping.signal)),
    );
    writers.catch(() => {}); // it is awaited below
    try {
      await takeShare(stage);
    } finally {
      stopping.abort();
    }
    const accounts = await writers;
    const total = (field: keyof (typeof accounts)[number]): number =>
      accounts.reduce((sum, account) => sum + account[field], 0);
    checks.note({
      name: "every space has all that was written to it meanwhile",
      ok: accounts.every(({ written, stored }) => written > 0 && stored === written),
      detail: `${total("written")} entries were written, ${total("stored")} are stored, and ${total("repeated")} writes had to be repeated`,
    });
  },
};

async function takeShare(stage: Stage): Promise<void> {
  const { name, state } = await stage.cluster.supervisor.start("data-node");
  const replicas = dataNodeSpaces.length * spaceFounders;
  const share = Math.floor(replicas / (spaceFounders + 1));
  let overloaded: string | undefined;
  using reports = poll(async (): Promise<Reports> => {
    const askedAt = performance.now();
    const answers = await readReports(stage).finally(() => {
      if (performance.now() - askedAt > answerMs) overloaded = "a data node";
    });
    for (const [one, { health }] of answers) if (health !== "ok") overloaded = one;
    return answers;
  });
  const heldBy = (one: string): string[] =>
    (reports.value?.get(one)?.holds ?? [])
      .map(({ space }) => space)
      .filter((space) => dataNodeSpaces.includes(space));
  const holders = () => [...(reports.value?.keys() ?? [])].filter((one) => heldBy(one).length > 0);
  const missing = (): string[] => {
    const copies = holders().flatMap(heldBy).length;
    return [
      ...Array.from({ length: share - heldBy(name).length }, () => `${name} lacks a replica`),
      ...(copies === replicas ? [] : [`there are ${copies} replicas instead of ${replicas}`]),
    ];
  };
  const isPutOff = () => overloaded !== undefined && performance.now() - state.at > overloadedMs;
  await stage.checks.holds({
    name: "replicas move to it by themselves, unless a data node is overloaded",
    since: state.at,
    targetMs: 15_000, // the planner first waits ten seconds for further machines
    missing: () => (isPutOff() ? [] : missing()),
    detail: () => {
      const layout = holders().map((one) => `${one} holds ${heldBy(one).join(", ")}`);
      const delay =
        missing().length > 0 ? [`not finished, because ${overloaded} is overloaded`] : [];
      return [...delay, ...layout].join("; ");
    },
  });
}

async function readReports(stage: Stage): Promise<Reports> {
  const { supervisor, observer } = stage.cluster;
  const dataNodes = [...supervisor.members.values()].filter(
    ({ role }) => role === "aggregator" || role === "data-node",
  );
  const reports = dataNodes.map(async ({ name }) => {
    const peer = memberOf(stage, name).state.peer as PeerId; // the process has told the id of its node
    await using inspection = await observer.node.diagnostics.inspect(peer);
    return [name, (await inspection.read(PlacementSection)).node] as const;
  });
  return new Map(await Promise.all(reports));
}

/** Adds entries to a map until the signal aborts, and then counts those that are stored. */
async function keepWriting(node: Node, space: string, signal: AbortSignal) {
  const definition = defineMap(`demo.visits.${space}`, { schema: z.number(), space });
  const visits = await patiently(() => node.open(definition));
  let [written, repeated] = [0, 0];
  for (;;) {
    try {
      await visits.set(String(written), Date.now());
    } catch (error) {
      // A write gives up after ten seconds, which an overloaded machine can exceed. Its key makes it safe to repeat.
      if (!isMosaikError(error) || !(error.retryable || error.code === "UNKNOWN_OUTCOME"))
        throw error;
      repeated += 1;
      continue;
    }
    written += 1;
    if (signal.aborted) return { written, repeated, stored: await patiently(() => visits.size()) };
    await pause(writeEveryMs);
  }
}
