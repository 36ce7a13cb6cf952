// What `worker.events()` promises, stated over the journal of a seed.
import { isMosaikError } from "@mosaik/primitives";
import type { Journal } from "./journal.ts";

/** Every start has one end, and `completed` is said of exactly the runs whose results are stored, as far as a worker can know. */
export function* checkEvents(journal: Journal): Generator<string> {
  yield* checkRunFacts(journal);
  for (const worker of journal.workers) {
    const tokens = new Set(
      journal.runs.filter((run) => run.worker === worker).map((run) => run.token),
    );
    const ofRuns = worker.events.filter((event) => "id" in event);
    for (const [id, events] of Map.groupBy(ofRuns, (event) => event.id)) {
      let open = 0;
      for (const { kind } of events) {
        open += kind === "started" ? 1 : -1;
        if (open < 0) yield `a run of "${id}" has ended twice, or without a start`;
      }
      const stored = journal.steps.filter(
        (step) => step.id === id && tokens.has(step.after?.result?.token ?? 0),
      ).length;
      const completed = events.filter(({ kind }) => kind === "completed").length;
      if (completed > stored)
        yield `a worker said that "${id}" was completed, but its result was not stored`;
      if (!worker.hasEventsEnded || worker.killedMs !== undefined) continue;
      if (open > 0) yield `a worker has closed without an event for the end of a run of "${id}"`;
      const unknown = events.filter(
        (event) => event.kind === "aborted" && isMosaikError(event.reason, "UNKNOWN_OUTCOME"),
      ).length;
      if (completed + unknown < stored)
        yield `a worker has denied that its result of "${id}" was stored`;
    }
  }
}

/** What runs and their events say about a job agrees with what is stored. */
function* checkRunFacts({ runs, steps, workers }: Journal): Generator<string> {
  for (const { serial, addedAtMs } of runs) {
    const job = steps.find((step) => step.serial === serial)?.after;
    if (job !== undefined && job.addedAt.getTime() !== addedAtMs)
      yield `a run of job ${serial} was told another time than that at which it was added`;
  }
  for (const event of workers.flatMap(({ events }) => events)) {
    if (event.kind !== "failed") continue;
    const {
      attempt,
      value: { serial },
    } = event;
    const own = steps.filter((step) => step.serial === serial && step.id === event.id);
    // A successor takes over in the write that stores the failure, so a watch does not show that failure.
    const isStored = own.some(
      ({ before, after, replacedBy }) =>
        replacedBy !== undefined || (after?.failures ?? 0) > (before?.failures ?? 0),
    );
    if (!isStored) yield `a worker said that job ${serial} had failed, but no failure was stored`;
    if (event.retryInMs === undefined) continue;
    const ofAttempt = runs.filter((run) => run.serial === serial && run.attempt === attempt);
    if (ofAttempt.length > 0 && ofAttempt.every(({ maxAttempts }) => attempt >= maxAttempts))
      yield `job ${serial} was retried after the attempt that was said to be its last`;
    const { before, replacedBy } = own.at(-1) ?? {};
    if (before?.state !== "running" || before.attempt !== attempt) continue;
    const successor = steps.find((step) => step.serial === replacedBy)?.after;
    if (successor !== undefined && successor.at.getTime() < before.at.getTime() + event.retryInMs)
      yield `the successor of job ${serial} has skipped the backoff of that job`;
  }
}
