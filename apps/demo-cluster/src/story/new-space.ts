import { DataNodeSection, moveData, planMove } from "@mosaik/store/internal";
import type { PeerId, PeerResult } from "mosaik";
import type { Role } from "../contract.ts";
import { ListAdded, ListRuns, Samples, StartSampling, StopSampling } from "../samples.ts";
import { patiently, samplesSpace, spaceFounders } from "../shared-data.ts";
import type { RunningMember } from "../supervisor.ts";
import { type Act, membersOf, type Stage } from "./act.ts";
import { countJobs, type JobsByProcess, notAdvanced, notRunOnce } from "./job-accounts.ts";
import { poll } from "./polling.ts";

/** The most jobs that all sensors together add in a second. */
const jobsPerSecond = 100;
/** The queue counts as busy once this many jobs have run. */
const busyJobs = 50;
/** A process has shown that it goes on once it has added or run this many more jobs. */
const furtherJobs = 3;
/** The deadline of a question to the sensors or the recorders. No machine is that slow. */
const wait = { timeoutMs: 60_000 };

/** What the sensors and the recorders say that they have done. */
interface Accounts {
  readonly added: JobsByProcess;
  readonly runs: JobsByProcess;
  /** How many writes the sensors had to repeat, and the longest time that it took to add a job. */
  readonly repeated: number;
  readonly longestMs: number;
}

/** Three data nodes join as a new key space, and a queue is moved there while it is in use. */
export const newSpace: Act = {
  title: "three machines join as a new key space, and take over a busy queue",
  async play(stage) {
    const { supervisor, observer } = stage.cluster;
    const { functions } = observer.node;
    const joining = Promise.all(
      Array.from({ length: spaceFounders }, () => supervisor.start("data-node")),
    );
    const [newcomers] = await Promise.all([joining, makeBusy(stage)]);
    await formSpace(stage, newcomers);
    await moveQueue(stage);
    await pauseOldDataNodes(stage);
    const stoppedAt = performance.now();
    outputsOf(stage, "sensor", await functions.callAll(StopSampling, undefined, wait));
    await compareAccounts(stage, stoppedAt);
  },
};

async function makeBusy(stage: Stage): Promise<void> {
  const { functions } = stage.cluster.observer.node;
  const everyMs = (1_000 * membersOf(stage, "sensor").length) / jobsPerSecond;
  outputsOf(stage, "sensor", await functions.callAll(StartSampling, { everyMs }, wait));
  using accounts = poll(() => readAccounts(stage));
  await stage.checks.holds({
    name: `the sensors keep adding jobs to ${Samples.name}, and the recorders run them`,
    targetMs: 3_000,
    missing: () => {
      const runs = countJobs(accounts.value?.runs ?? new Map());
      return runs >= busyJobs ? [] : [`only ${runs} jobs have run`];
    },
    detail: () => `up to ${jobsPerSecond} jobs a second, stored by the aggregators`,
  });
}

async function formSpace(stage: Stage, newcomers: readonly RunningMember[]): Promise<void> {
  const { node } = stage.cluster.observer;
  using roles = poll(() => Promise.all(newcomers.map((member) => roleOf(stage, member))));
  await stage.checks.holds({
    name: `the new data nodes form the space "${samplesSpace}" and elect a leader`,
    since: Math.max(...newcomers.map(({ state }) => state.at)),
    targetMs: 3_000,
    missing: () => {
      if (!node.data.client.spaces().includes(samplesSpace)) return ["it is not in the catalog"];
      if (!roles.value?.includes("leader")) return ["it has no leader"];
      return roles.value.includes("spare") ? ["not all of them vote"] : [];
    },
    detail: () => newcomers.map(({ name }, at) => `${name} (${roles.value?.[at]})`).join(", "),
  });
}

/** The role of a data node in the new space, as its diagnostics report it. */
async function roleOf({ cluster }: Stage, { state }: RunningMember) {
  const peer = state.peer as PeerId; // the process has told the id of its node
  const client = await cluster.observer.node.diagnostics.inspect(peer);
  try {
    const reports = await client.read(DataNodeSection);
    return reports.find(({ space }) => space === samplesSpace)?.role ?? "spare";
  } finally {
    client.close();
  }
}

/** Does what `mosaik data move` does, and compares where the queue is stored before and afterwards. */
async function moveQueue(stage: Stage): Promise<void> {
  const { checks, cluster } = stage;
  const { data } = cluster.observer.node;
  const { signal } = checks;
  const request = { to: samplesSpace, collections: [Samples.name] };
  // The list asks the data nodes of each space what they store, so a copy that was left behind would be in it.
  const findCopies = async (): Promise<string> => {
    const stored = await patiently(() => data.list({ signal }));
    const copies = stored.filter(({ name }) => name === Samples.name);
    return copies.map(({ space = "default" }) => `"${space}"`).join(" and ") || "no space";
  };

  const before = await findCopies();
  const plan = await patiently(() => planMove(data.client, request, { signal }));
  const earlier = await readAccounts(stage);
  const startedAt = performance.now();
  const moved = await patiently(() => moveData(data.client, request, { signal }));
  const ms = Math.round(performance.now() - startedAt);
  const after = await findCopies();
  checks.note({
    name: "the queue leaves the aggregators and arrives in the new space",
    ok: before === '"default"' && after === `"${samplesSpace}"`,
    ms,
    targetMs: 2_000,
    detail: `${Math.ceil(moved.bytes / 1_024)} KiB were copied; before, it was stored in ${before}, and now in ${after}`,
  });

  const { repeated, longestMs } = await carriesOn(
    stage,
    "without a restart, every sensor and every recorder follows it",
  );
  checks.note({
    name: "writes wait for only a part of the move, and none of them fails",
    ok: moved.pausedMs > 0 && moved.pausedMs < ms && repeated === earlier.repeated,
    ms: moved.pausedMs,
    targetMs: 1_000,
    detail: `the estimate was ${plan.pauseMs} ms; no sensor waited longer than ${Math.round(longestMs)} ms, and ${repeated - earlier.repeated} writes had to be repeated`,
  });
}

/** Shows that the queue needs nothing from its old data nodes, by suspending all of them. */
async function pauseOldDataNodes(stage: Stage): Promise<void> {
  const { supervisor } = stage.cluster;
  const old = membersOf(stage, "aggregator");
  for (const { name } of old) supervisor.pause(name);
  try {
    await carriesOn(
      stage,
      `the queue keeps working while all ${old.length} aggregators are paused`,
    );
  } finally {
    for (const { name } of old) supervisor.resume(name);
  }
}

/** Checks that every sensor adds further jobs from now on, and that every recorder runs further jobs. */
async function carriesOn(stage: Stage, name: string): Promise<Accounts> {
  const before = await readAccounts(stage);
  using accounts = poll(() => readAccounts(stage));
  const now = (): Accounts => accounts.value ?? before;
  await stage.checks.holds({
    name,
    targetMs: 2_000,
    missing: () => [
      ...notAdvanced(before.added, now().added, furtherJobs),
      ...notAdvanced(before.runs, now().runs, furtherJobs),
    ],
  });
  return now();
}

/** Waits until the queue is empty, and compares what the sensors have added with what the recorders have run. */
async function compareAccounts(stage: Stage, stoppedAt: number): Promise<void> {
  const samples = await patiently(() => stage.cluster.observer.node.open(Samples));
  // The accounts are read second, so that they include every run that the status counts.
  using end = poll(async () => ({ ...(await samples.status()), ...(await readAccounts(stage)) }));
  await stage.checks.holds({
    name: "no job was lost or run twice",
    since: stoppedAt,
    targetMs: 2_000,
    missing: () => {
      if (end.value === undefined) return ["the queue has not been read yet"];
      const { added, runs, totals, counts } = end.value;
      const wrong = notRunOnce(added, runs);
      const unfinished = counts.delayed + counts.waiting + counts.running;
      if (unfinished > 0) wrong.push(`${unfinished} jobs are unfinished`);
      if (totals.completed !== countJobs(added))
        wrong.push(`the queue has completed ${totals.completed} of ${countJobs(added)} jobs`);
      return wrong;
    },
    detail: () => `${end.value?.totals.completed} jobs were added, and each ran once`,
  });
}

async function readAccounts(stage: Stage): Promise<Accounts> {
  const { functions } = stage.cluster.observer.node;
  const [sensors, recorders] = await Promise.all([
    functions.callAll(ListAdded, undefined, wait),
    functions.callAll(ListRuns, undefined, wait),
  ]);
  const added = [...outputsOf(stage, "sensor", sensors)];
  return {
    added: new Map(added.map(([name, { ids }]) => [name, ids])),
    runs: outputsOf(stage, "recorder", recorders),
    repeated: added.reduce((sum, [, { repeated }]) => sum + repeated, 0),
    longestMs: Math.max(...added.map(([, { longestMs }]) => longestMs)),
  };
}

/**
 * The answer of every running process of a role, by its name.
 *
 * @throws `Error` if a process was not called, and the error of a call that has failed.
 */
function outputsOf<Output>(
  stage: Stage,
  role: Role,
  results: readonly PeerResult<Output>[],
): Map<string, Output> {
  return new Map(
    membersOf(stage, role).map(({ name, state }) => {
      const result = results.find(({ peer }) => peer === state.peer);
      if (result === undefined) throw new Error(`${name} was not called`);
      if (!result.ok) throw result.error;
      return [name, result.value];
    }),
  );
}
