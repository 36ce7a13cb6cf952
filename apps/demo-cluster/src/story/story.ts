// The story of `demo --headless`. It sees what an operator sees: the diagnostics that `mosaik status` reads, the
// summaries on the dashboard, the queue of reports, and what the processes print.
import type { NetworkWatch } from "mosaik/operations";
import { History, Ledger, Readings, Reports } from "../app/definitions.ts";
import { countMissing, formatTally, type Tally } from "../app/tally.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { RunningMember } from "../cluster/supervisor.ts";
import type { Checks, Observation } from "./checks.ts";

/** What an act works with. */
export interface Stage {
  readonly cluster: Cluster;
  readonly watch: NetworkWatch;
  readonly checks: Checks;
}

/** The acts by their titles, in order. */
export const acts: Readonly<Record<string, (stage: Stage) => Promise<void>>> = {
  "nodes find each other, from a network name and one seed": findEachOther,
  "streams connect them": connectStreams,
  "a group survives its leader": killLeader,
  "a late reader replays the past": replayPast,
  "work is shared, and survives its worker": killWorker,
  "the network heals": heal,
};

async function findEachOther(stage: Stage): Promise<void> {
  await stage.cluster.started;
  await stage.checks.until("every node knows all the others", 3_000, () => catalogsAgree(stage));
}

async function connectStreams(stage: Stage): Promise<void> {
  const { cluster, checks } = stage;
  const sensors = cluster.supervisor.running("sensor");
  const consumers = cluster.supervisor.running("aggregator", "recorder");
  await checks.until("the aggregators and the recorder subscribe to every sensor", 5_000, () => {
    const found = sensors.flatMap((sensor) => {
      const subscriptions = Object.values(producerOf(stage, sensor)?.consumers ?? {});
      return consumers.filter(({ state }) => subscriptions.some(({ peer }) => peer === state.peer));
    });
    const expected = sensors.length * consumers.length;
    return {
      ok: found.length === expected,
      detail: `${found.length} of ${expected} subscriptions`,
    };
  });
  await checks.until("the readings of every sensor reach the dashboard's summary", 2_000, () =>
    summaryIs(stage, (tally) => tally.sensors.size === sensors.length),
  );
}

async function killLeader(stage: Stage): Promise<void> {
  const { cluster, checks } = stage;
  let [leader, term] = ["", 0];
  await checks.until("the aggregators have formed a Raft group", 1_000, () => {
    const { leaderName, present = 0 } = ledgerOf(stage) ?? {};
    [leader, term] = [leaderName ?? "", termOf(stage)];
    return { ok: leader !== "" && present >= 3, detail: `${leader} leads ${present} voters` };
  });
  await cluster.supervisor.kill(leader);
  await checks.until("another aggregator takes over", 2_000, () => {
    const successor = cluster.supervisor
      .running("aggregator")
      .find(({ state }) => state.peer === cluster.summary?.from);
    const detail = `${successor?.name ?? "nobody"} sends the summaries, in term ${termOf(stage)}`;
    return { ok: successor !== undefined && termOf(stage) > term, detail };
  });
  const before = [...(cluster.summary?.tally.sensors ?? [])];
  await checks.until("the ledger goes on, and has lost no reading", 2_000, () =>
    summaryIs(stage, ({ sensors }) =>
      before.every(([sensor, { newest }]) => (sensors.get(sensor)?.newest ?? 0) > newest),
    ),
  );
}

async function replayPast({ cluster, checks }: Stage): Promise<void> {
  const { node, supervisor } = cluster;
  const sent = cluster.summary?.tally.readings ?? 0;
  await checks.until("the recorder has stored the readings in an event log", 1_000, async () => {
    const { nextOffset } = await (await node.open(History)).status();
    return { ok: nextOffset >= sent, detail: `${nextOffset} readings` };
  });
  const { name } = await supervisor.start("reader");
  await checks.until("a new process replays all of them", 2_000, () => {
    const detail = supervisor.members.get(name)?.lastLine ?? "it has printed nothing";
    const replayed = Number(/^replayed (\d+) readings, 0 missing$/.exec(detail)?.[1]);
    return { ok: replayed >= sent, detail };
  });
}

async function killWorker({ cluster, checks }: Stage): Promise<void> {
  const { node, supervisor } = cluster;
  await checks.until("both workers complete reports", 3_000, async () => {
    const peaks = new Map<string, string>();
    for await (const { result } of (await node.open(Reports)).jobs("completed")) {
      const { worker = "", peakMegabytes = 0 } = result ?? {};
      if (peakMegabytes > 0) peaks.set(worker, `${worker} found a peak of ${peakMegabytes} MB`);
    }
    return { ok: peaks.size === 2, detail: [...peaks.values()].sort().join(", ") };
  });
  for (;;) {
    let [id, victim, finisher] = ["", "", ""];
    await checks.until("a worker is in the middle of a job", 1_000, async () => {
      for await (const job of (await node.open(Reports)).jobs("running")) {
        if (typeof job.progress === "string") [id, victim] = [job.id, job.progress];
      }
      return { ok: victim !== "", detail: victim || "none is" };
    });
    await supervisor.kill(victim);
    await checks.until("that job is completed all the same", 6_000, async () => {
      const reports = await node.open(Reports);
      const { state, result, attempt } = (await reports.get(id)) ?? {};
      finisher = result?.worker ?? "";
      const detail = result ? `by ${finisher}, in attempt ${attempt}` : `it is ${state}`;
      return { ok: state === "completed", detail };
    });
    if (finisher !== victim) return;
    // On a busy machine, the victim may finish its job before the signal arrives. That proves nothing, so try again.
    await supervisor.start("worker", victim);
  }
}

async function heal(stage: Stage): Promise<void> {
  const { cluster, watch, checks } = stage;
  const { supervisor } = cluster;
  const [sensor] = supervisor.running("sensor");
  if (sensor === undefined) throw new Error("no sensor is running");
  supervisor.partition(sensor.name);
  await checks.until("a sensor is cut off, and `mosaik status` names it", 10_000, () => {
    const { missing, summary } = watch.assess();
    const isMissing = missing.some(({ peer }) => peer === sensor.state.peer);
    return { ok: isMissing, detail: isMissing ? `${sensor.name} has disappeared` : summary };
  });

  const newestOfSensor = (): number =>
    cluster.summary?.tally.sensors.get(`${sensor.name}/${sensor.pid}`)?.newest ?? 0;
  const atCut = newestOfSensor();
  supervisor.heal(sensor.name);
  const killed = [...supervisor.members.values()].filter(({ state }) => state.kind === "ended");
  await Promise.all(killed.map(({ role, name }) => supervisor.start(role, name)));
  await checks.until("the sensor and the killed processes are found again", 5_000, () =>
    catalogsAgree(stage),
  );
  await checks.until("no node is missing, and the group has three voters again", 5_000, () => {
    const [missing, voters] = [watch.assess().missing.length, ledgerOf(stage)?.present];
    return { ok: missing === 0 && voters === 3, detail: `${missing} missing, ${voters} voters` };
  });
  let sent: number | undefined;
  await checks.until("the readings that the sensor took meanwhile arrive", 2_000, () => {
    sent ??= producerOf(stage, sensor)?.sequence;
    const { ok, detail } = summaryIs(stage, () => newestOfSensor() >= (sent ?? Infinity));
    return { ok, detail: `${newestOfSensor() - atCut} since the cut; the ledger has ${detail}` };
  });
}

/** Holds if the catalog of each node is as large as the rest of the cluster. */
function catalogsAgree({ cluster, watch }: Stage): Observation {
  const peers = [cluster.node.peer, ...cluster.supervisor.running().map(({ state }) => state.peer)];
  const informed = watch.reports.filter(
    ({ peer, catalog }) => peers.includes(peer) && (catalog?.size ?? 0) >= peers.length - 1,
  );
  const detail = `${informed.length} of ${peers.length} nodes`;
  return { ok: informed.length === peers.length, detail };
}

/** Holds if the newest summary meets a condition, and no reading is missing from it. */
function summaryIs({ cluster }: Stage, holds: (tally: Tally) => boolean): Observation {
  const tally = cluster.summary?.tally;
  if (tally === undefined) return { ok: false, detail: "no summary has arrived" };
  return { ok: countMissing(tally) === 0 && holds(tally), detail: formatTally(tally) };
}

/** What a sensor reports about its stream of readings. */
function producerOf({ watch }: Stage, sensor: RunningMember) {
  const { streams } = watch.reports.find(({ peer }) => peer === sensor.state.peer) ?? {};
  return Object.values(streams?.produced ?? {}).find(({ name }) => name === Readings.name);
}

/** The term of the ledger's newest leader. Each election begins a new term. */
function termOf({ watch }: Stage): number {
  const leaders = watch.reports
    .flatMap(({ groups }) => Object.values(groups ?? {}))
    .filter(({ machine, role }) => machine === Ledger.name && role === "leader");
  return Math.max(0, ...leaders.map(({ term }) => term));
}

/** What the aggregators report about their group. */
function ledgerOf({ watch }: Stage) {
  return watch.assess().groups.find(({ name }) => name === Ledger.name);
}
