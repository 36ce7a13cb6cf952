import type { Node } from "mosaik";
import { Archived, SummaryLog } from "../archive.ts";
import { Reports } from "../reports.ts";
import { patiently } from "../shared-data.ts";
import { type Act, memberOf } from "./act.ts";
import { poll } from "./polling.ts";

/** Summaries that are appended after the death of a recorder, and that the others must have archived. */
const laterSummaries = 6;

/** Reads the log, and returns what is wrong with the events before an offset. */
async function auditLog(node: Node, end: number): Promise<string[]> {
  const [log, archived] = await Promise.all([node.open(SummaryLog), node.open(Archived)]);
  const counts = await archived.getMany(Array.from({ length: end }, (_, offset) => offset));
  const wrong = counts.flatMap((times = 0, offset) =>
    times === 1 ? [] : [`the summary at offset ${offset} was archived ${times} times`],
  );
  const numbers = new Map<string, number>();
  for await (const { id = "" } of log.read({ follow: false })) {
    const [producer, run, number] = id.split(":");
    const expected = numbers.get(`${producer}:${run}`) ?? 0;
    if (Number(number) !== expected)
      wrong.push(`summary ${number} is recorded in place of ${expected}`);
    numbers.set(`${producer}:${run}`, Number(number) + 1);
  }
  return wrong;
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
    const log = await patiently(() => observer.node.open(SummaryLog));
    const end = (await patiently(() => log.status())).nextOffset + laterSummaries;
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
    // The check waits for as long as its list gets shorter, so the list must have the whole backlog from the start.
    const backlog = await patiently(() => auditLog(observer.node, end));
    using audit = poll(() => auditLog(observer.node, end));
    await stage.checks.holds({
      name: "the event log has each summary once, and its consumer group handles each exactly once",
      since: killedAt,
      targetMs: 5_000,
      missing: () => audit.value ?? backlog,
      detail: () => `${end} summaries`,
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
