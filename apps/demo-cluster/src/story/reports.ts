import { Reports } from "../reports.ts";
import { patiently } from "../shared-data.ts";
import { type Act, memberOf, type Stage } from "./act.ts";
import { poll } from "./polling.ts";

/** Summaries of each aggregator, made after the death of a recorder, that others must have recorded. */
const summariesMin = 2;

/** The numbers of the summaries that recorders have, by aggregator, each as often as it was recorded. */
function recorded({ cluster }: Stage): ReadonlyMap<string, readonly number[]> {
  const all = new Map<string, number[]>();
  for (const node of cluster.observer.view.nodes.values()) {
    for (const [aggregator, numbers] of Object.entries(node.status?.recorded ?? {})) {
      all.set(aggregator, [...(all.get(aggregator) ?? []), ...numbers]);
    }
  }
  return all;
}

/**
 * The first summaries of each aggregator that no recorder has, or that two have. `firsts`: the number of the
 * first one that was made after a recorder had died. Earlier ones may have been recorded by it without a report.
 */
function notShared(stage: Stage, firsts: ReadonlyMap<string, number>): string[] {
  const now = recorded(stage);
  return [...stage.cluster.observer.view.summaries.keys()].flatMap((aggregator) => {
    const first = firsts.get(aggregator);
    if (first === undefined) return ["an aggregator made no summary since"];
    return Array.from({ length: summariesMin }, (_, index) => first + index).flatMap((number) => {
      const times = now.get(aggregator)?.filter((one) => one === number).length ?? 0;
      return times === 1 ? [] : [`summary ${number} was recorded ${times} times`];
    });
  });
}

/** A recorder is killed while it writes a report. */
export const workerDies: Act = {
  title: "a recorder is killed in the middle of a job",
  async play(stage) {
    const { supervisor, observer } = stage.cluster;
    const reports = await patiently(() => observer.node.open(Reports));
    using running = poll(async () => {
      for await (const job of reports.jobs("running")) if (job.progress) return job;
      return undefined;
    });
    await stage.checks.holds({
      name: "a recorder is running a job",
      targetMs: 2_000,
      missing: () => (running.value ? [] : ["no report is being written"]),
    });
    const { id = "", attempt = 0, progress } = running.value ?? {};
    running[Symbol.dispose]();
    using followed = poll(() => reports.get(id));
    const victim = memberOf(stage, String(progress));
    const killedAt = performance.now();
    await supervisor.kill(victim.name);
    const diedAt = Date.now();
    const firsts = new Map<string, number>();
    await stage.checks.holds({
      name: "the job runs again on another recorder",
      since: killedAt,
      targetMs: 5_000,
      missing: () => {
        const job = followed.value;
        const isBack = job?.state === "completed" || (job?.attempt ?? 0) > attempt;
        return isBack ? [] : [`it is ${job?.state}`];
      },
    });
    await stage.checks.holds({
      name: "the consumer group delivers each new summary to exactly one recorder",
      since: killedAt,
      targetMs: 5_000,
      missing: () => {
        for (const [aggregator, { at, number }] of observer.view.summaries) {
          if (at > diedAt && !firsts.has(aggregator)) firsts.set(aggregator, number);
        }
        return notShared(stage, firsts);
      },
      detail: () => `${firsts.size} aggregators`,
    });
    await stage.checks.holds({
      name: "the job is completed exactly once",
      targetMs: 3_000,
      missing: () => {
        const job = followed.value;
        if (job?.state !== "completed") return [`it is ${job?.state}`];
        const completed = job.attempt - job.losses - job.failures;
        return completed === 1 ? [] : [`it was completed ${completed} times`];
      },
      detail: () => {
        const { attempt: last, result } = followed.value ?? {};
        return `by ${result?.recorder} in attempt ${last}, after ${victim.name} in attempt ${attempt}`;
      },
    });
  },
};
