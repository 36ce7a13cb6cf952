// What a queue promises about duplicates and replacements, stated over the journal of a seed.
import type { Addition, Journal } from "./journal.ts";
import { type Plan, settings } from "./plan.ts";

/** All promises about the duplicate window, unique names and debouncing that were broken. */
export function* checkAdding(journal: Journal, plan: Plan): Generator<string> {
  yield* checkWindow(journal, plan);
  yield* checkUnique(journal);
  yield* checkReplacements(journal);
  yield* checkMaxDelay(journal);
}

/** Whether a replacement may have been dropped while it was waiting for its predecessor. */
export function isSuperseded(journal: Journal, addition: Addition): boolean {
  const { id, serial, replaces } = addition;
  const mayBeLater = (other: Addition) => other.serial > serial || !other.isAcknowledged;
  return (
    replaces &&
    (journal.additions.some((other) => other.id === id && other.replaces && mayBeLater(other)) ||
      journal.changes.some((change) => change.id === id && change.kind === "cancel") ||
      journal.removed.some((job) => job.id === id && job.hadSuccessor) ||
      journal.perhapsRemoved.has(id ?? ""))
  );
}

/** An id that the application has chosen adds no second job within the window, whatever the retention removes. */
function* checkWindow(journal: Journal, { duplicateWindowMs }: Plan): Generator<string> {
  const added = journal.additions.filter(({ isAcknowledged }) => isAcknowledged);
  for (const { id, serial, replaces, answeredMs = 0 } of added) {
    if (replaces || journal.changes.some((change) => change.id === id && change.kind === "remove"))
      continue;
    const first = added.findLast((other) => other.id === id && other.serial < serial);
    // The data nodes agree on the time only nearly.
    if (first?.hasChosenId && answeredMs < first.sentMs + duplicateWindowMs - 20)
      yield `job ${serial} was added within the duplicate window of job ${first.serial}`;
  }
}

/** No job is added while an unfinished job has its unique name. */
function* checkUnique(journal: Journal): Generator<string> {
  const unfinished = new Set<number>();
  for (const { serial, before, after } of journal.steps) {
    if (journal.additions[serial]?.unique === undefined) continue;
    if (before === undefined && unfinished.size > 0)
      yield `job ${serial} was added while job ${[...unfinished]} had its unique name`;
    if (after === undefined || ["completed", "failed", "cancelled"].includes(after.state))
      unfinished.delete(serial);
    else unfinished.add(serial);
  }
}

/** An older value never takes the place of a newer one, and nobody who waits gets the result of an older value. */
function* checkReplacements({ additions, steps }: Journal): Generator<string> {
  const isOlder = (one: number, other: number): boolean =>
    one < other && [one, other].every((serial) => additions[serial]?.isAcknowledged);
  for (const { serial, replacedBy } of steps) {
    if (replacedBy !== undefined && isOlder(replacedBy, serial))
      yield `job ${serial} was replaced by the older job ${replacedBy}`;
  }
  for (const { serial, waited } of additions) {
    if (typeof waited === "number" && isOlder(waited, serial))
      yield `the wait for job ${serial} got the result of the older job ${waited}`;
  }
}

/** A series of debounced calls does not postpone its job for longer than `maxDelayMs`. */
function* checkMaxDelay({ additions, steps }: Journal): Generator<string> {
  const { delayMs, maxDelayMs } = settings.debounce;
  const dueBy = new Map<number, number>();
  for (const { serial, before, after, replacedBy } of steps) {
    const limit = dueBy.get(serial);
    const isPending = before?.state === "delayed" && before.attempt === 0;
    if (replacedBy !== undefined && limit !== undefined && isPending) {
      if (additions[replacedBy]?.hasMaxDelay) dueBy.set(replacedBy, limit);
    } else if (before === undefined && after?.state === "delayed") {
      if (!additions[serial]?.hasMaxDelay) continue;
      if (limit === undefined) dueBy.set(serial, after.at.getTime() - delayMs + maxDelayMs);
      else if (after.at.getTime() > limit)
        yield `job ${serial} was postponed beyond its maxDelayMs`;
    }
  }
}
