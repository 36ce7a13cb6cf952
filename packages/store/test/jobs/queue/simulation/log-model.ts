// What a queue promises about `run.log`.
import type { Job, JobAttempt, JobLog } from "../../../../src/jobs/index.ts";
import { type Journal, type Outcome, reasonOf, type Task } from "./journal.ts";

/** Compares the log that a job has at the end with what its runs have logged. */
export function* checkLog(
  journal: Journal,
  job: Job<Task | undefined, Outcome>,
  attempts: readonly JobAttempt[],
  log: JobLog,
): Generator<string> {
  const serial = job.value?.serial ?? -1;
  const runs = journal.runs
    .filter((run) => run.serial === serial)
    .sort((a, b) => a.token - b.token);
  const logged = runs.flatMap(({ attempt, lines }) => lines.map((text) => `${attempt}: ${text}`));
  const stored = log.lines.map(({ attempt, text }) => `${attempt}: ${text}`);
  // A run that has lost its job stores nothing, so the lines of two runs never mix.
  let previous = -1;
  for (const line of stored) {
    const at = logged.indexOf(line);
    if (at <= previous)
      yield `job ${serial} has the line "${line}", which is foreign, repeated or late`;
    previous = Math.max(previous, at);
  }
  const thrown = attempts.filter(({ error }) => error?.includes(reasonOf(serial)));
  for (const run of runs) {
    const isLastOfAttempt = run === runs.findLast(({ attempt }) => attempt === run.attempt);
    const hasStoredOutcome =
      job.result?.token === run.token ||
      (isLastOfAttempt && thrown.some(({ attempt }) => attempt === run.attempt));
    const missing = run.lines.find((text) => !stored.includes(`${run.attempt}: ${text}`));
    if (hasStoredOutcome && missing !== undefined)
      yield `job ${serial} has the outcome of a run, but not its line "${missing}"`;
  }
}
