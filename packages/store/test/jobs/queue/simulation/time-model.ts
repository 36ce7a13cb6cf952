// What a queue promises about pauses and deadlines. All times are those of the data nodes, as the jobs show them.
import { isDeadlineFailure, isPostponement, type Journal, type Step } from "./journal.ts";
import { isStart } from "./key-model.ts";
import { settings } from "./plan.ts";

/** How late a job may fail while the data nodes work, in milliseconds. */
const lateMsMax = 100;
/** How far the time of healthy data nodes may be from the true time, in milliseconds. */
const skewMsMax = 50;

/** No job starts while a job has paused the queue. */
export function* checkPauses(journal: Journal): Generator<string> {
  let untilMs = 0;
  for (const step of journal.steps) {
    const { serial, after } = step;
    if (after === undefined) continue;
    if (isPostponement(step) && journal.additions[serial]?.behaviour === "pauses")
      untilMs = after.at.getTime() + settings.postponeMs;
    if (isStart(step) && after.at.getTime() < untilMs)
      yield `job ${serial} started ${untilMs - after.at.getTime()} ms before the end of a pause`;
  }
}

/** A job fails at its deadline and not before, and nothing else happens to it after that time. */
export function* checkDeadlines(journal: Journal): Generator<string> {
  for (const { serial, totalTimeoutMs, hasMaxDelay, sentMs } of journal.additions) {
    if (totalTimeoutMs === undefined) continue;
    // The deadline lies between these times.
    let [earliest, latest] = [0, 0];
    for (const step of journal.stepsOf(serial)) {
      const { after } = step;
      if (after === undefined) continue;
      const isCalm = journal.isCalm(sentMs, step.seenMs);
      if (startsClock(step)) earliest = latest = after.at.getTime() + totalTimeoutMs;
      // An overdue replacement shows the time of the job whose place it keeps, but its clock starts when it is added.
      if (hasMaxDelay && step.before === undefined && after.state !== "delayed") {
        const { epochMs } = journal;
        if (isCalm) earliest = Math.max(earliest, epochMs + sentMs - skewMsMax + totalTimeoutMs);
        latest = Math.max(latest, epochMs + step.seenMs + skewMsMax + totalTimeoutMs);
      }
      const lateMs = after.at.getTime() - latest;
      if (isDeadlineFailure(step)) {
        if (after.at.getTime() < earliest)
          yield `job ${serial} failed ${earliest - after.at.getTime()} ms before its deadline`;
        if (isCalm && lateMs > lateMsMax)
          yield `job ${serial} failed ${lateMs} ms after its deadline`;
      } else if (after.state !== "delayed" && lateMs >= 0) {
        // The time of a delayed job lies in the future.
        yield `job ${serial} became ${after.state} ${lateMs} ms after its deadline`;
      }
    }
  }
}

/** Whether a job was added, was retried, or was promoted before its first run. */
function startsClock({ before, after }: Step): boolean {
  if (before === undefined || before.state === "failed" || before.state === "cancelled")
    return true;
  const isEarly =
    after !== undefined && after.state !== "cancelled" && after.at.getTime() < before.at.getTime();
  return before.state === "delayed" && before.attempt === 0 && isEarly;
}
