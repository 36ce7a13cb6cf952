import { askPorcupine, type PorcupineOperation } from "../../../groups/test/processes/porcupine.ts";
import {
  checkCopies,
  checkExclusion,
  checkExpiry,
  checkInvariants,
  checkJobs,
  checkOrder,
  checkSchedule,
  isCopyOf,
  partOf,
} from "../../../store/test/simulation/checks.ts";
import type { Step, Values } from "../../../store/test/simulation/events.ts";
import { Journal } from "../../../store/test/simulation/journal.ts";
import type { Cluster } from "./cluster.ts";
import type { Witness } from "./witness.ts";

/** For how long a holding that has ended is still compared with new ones, in milliseconds. */
const holdingKeptMs = 30_000;

/**
 * Lets the clients rest, waits until everything works, and checks all that has happened since the last audit. It then
 * forgets that, so that neither the memory nor the time of the checks grows with the length of a run.
 *
 * @throws if a promise was broken. The journal has the violations.
 */
export async function audit(
  cluster: Cluster,
  witness: Witness,
  historyFile: string | undefined,
  say: (line: string) => void,
): Promise<void> {
  const { journal } = cluster;
  const { violations } = journal;
  const beganAt = cluster.now;
  await expectRecovery(cluster, witness);
  for (const model of cluster.models) violations.push(...(await model.audit()));

  const steps = witness.steps();
  violations.push(...checkAlways(cluster), ...checkInvariants(steps));
  if (witness.hasGap) say("the witness has missed changes, so only Porcupine checks this order");
  else {
    violations.push(...checkSteps(journal, steps));
    cluster.count("audits with every step");
  }
  const history = historyOf(journal, steps[0]?.state ?? {});
  const verdict = askPorcupine(history, historyFile, say);
  if (verdict === "passed") cluster.count("operations that Porcupine passed", history.length);
  else violations.push(`the check of Porcupine has ${verdict === "failed" ? "failed" : "not run"}`);
  if (violations.length > 0) throw new Error("an audit has failed");

  countAndForget(cluster);
  witness.forget();
  say(`audit: no violation, after ${Math.round(cluster.now - beganAt)} ms`);
}

/** Lets the writers rest, and waits until the witness has seen all that they wrote. */
export async function quieten(cluster: Cluster, witness: Witness): Promise<void> {
  await cluster.setWriting(false);
  await cluster.settle();
  await cluster.expect("the witness has the whole book", async () =>
    isCopyOf(await witness.readBook(), witness.book),
  );
  await cluster.expect("the witness has the whole cache", () => witness.hasCache());
}

/** Waits until everything works, now that the faults have ended. */
async function expectRecovery(cluster: Cluster, witness: Witness): Promise<void> {
  const { journal } = cluster;
  await quieten(cluster, witness);
  const calmAt = cluster.now;
  for (const copier of ["watch", "key watch", "prefix watch", "replica"] as const) {
    await cluster.expect(`every ${copier} has the final state`, () =>
      cluster.playing(copier === "replica" ? copier : "watch").every((process) => {
        const copy = journal.copies.findLast((one) => one.of === copier && one.process === process);
        return copy !== undefined && isCopyOf(partOf(witness.book, copier), copy.values);
      }),
    );
  }
  const holdings = () => [...journal.holdings.values()];
  await cluster.expect("someone is elected", () =>
    holdings().some(({ name, endedAt }) => name === "election" && endedAt > calmAt),
  );
  await cluster.expect("the schedule runs", () =>
    holdings().some(({ name, at }) => name === "schedule" && at > calmAt),
  );
  await cluster.expect("the jobs of all acknowledged transactions have run", () => {
    const ran = new Set(journal.jobRuns.map(({ job }) => job));
    return [...journal.operations.values()].every(
      ({ job, outcome }) => job === undefined || outcome !== "ok" || ran.has(job),
    );
  });
}

/** The checks of the simulation that need nothing but the journal, and so hold for a run that was cut short. */
export function* checkAlways({ journal, epochMs }: Cluster): Generator<string> {
  yield* checkExclusion(withDecisivePauses(journal));
  yield* checkSchedule(journal, epochMs);
}

/** The checks of the simulation that need every step. */
function* checkSteps(journal: Journal, steps: readonly Step[]): Generator<string> {
  // The copies that were kept from before the last audit have been checked.
  const copies = new Journal();
  copies.copies.push(
    ...journal.copies.filter(({ version }) => version >= (steps[0]?.version ?? 0)),
  );
  yield* checkOrder(journal, atEarliest(journal, steps));
  yield* checkExpiry(journal, steps);
  yield* checkCopies(copies, steps);
  yield* checkJobs(journal, steps, false);
}

/** Counts what an audit has checked, and keeps only what the next audit needs of it. */
function countAndForget(cluster: Cluster): void {
  const { operations, holdings, copies, jobRuns } = cluster.journal;
  for (const { name, outcome, error } of operations.values())
    cluster.count(error ?? { ok: name, failed: "not applied", unknown: "caller died" }[outcome]);
  operations.clear();
  for (const [id, { endedAt }] of holdings) {
    if (endedAt < cluster.now - holdingKeptMs) holdings.delete(id);
  }
  cluster.count("jobs", jobRuns.splice(0).length);
  const latest = new Map(copies.map((copy) => [`${copy.of} ${copy.process}`, copy]));
  cluster.count("copies", copies.length - latest.size);
  copies.splice(0, copies.length, ...latest.values());
}

/** The operations on the book, after writes that set up its first state. Porcupine's model has no clock, so it cannot judge the entries of the cache. */
function historyOf(journal: Journal, first: Values): PorcupineOperation[] {
  const setUp = { client: 99, name: "set up", calledAt: 0, returnedAt: 0, outcome: "ok" } as const;
  const start = Object.entries(first)
    .filter(([key]) => key.startsWith("book/"))
    .map(([key, value]) => ({ ...setUp, writes: { [key]: value } }));
  const operations = [...journal.operations.values()].flatMap<PorcupineOperation>((operation) => {
    const {
      process: client,
      name,
      calledAt,
      returnedAt,
      outcome,
      reads,
      excluded = {},
      writes,
    } = operation;
    const call = { client, name, calledAt, outcome, ...(outcome !== "unknown" && { returnedAt }) };
    if (name === "increment" && outcome === "unknown")
      return { ...call, increments: "book/counter" };
    const isOfBook = Object.keys({ ...reads, ...excluded, ...writes }).some((key) =>
      key.startsWith("book/"),
    );
    return isOfBook ? { ...call, reads, excluded, writes } : [];
  });
  return [...start, ...operations];
}

/**
 * The steps, each with the earliest time at which it can have been applied: when it, or a step before it, was called.
 * The check of the order needs this bound, while the check of expiry needs the latest time.
 */
function atEarliest(journal: Journal, steps: readonly Step[]): Step[] {
  const calledAt = new Map<string, number>();
  for (const operation of journal.operations.values()) {
    for (const entry of Object.entries(operation.writes))
      calledAt.set(entry.join(), operation.calledAt);
  }
  let at = 0;
  return steps.map((step) => {
    at = Math.max(
      at,
      ...Object.entries(step.changes).map((entry) => calledAt.get(entry.join()) ?? 0),
    );
    return { ...step, at };
  });
}

/**
 * The holdings, with only those pauses that can have delayed the news of a beginning or an end. A busy machine stalls its
 * processes all the time, and a stall in the middle of a holding excuses nothing.
 */
function withDecisivePauses({ holdings, pauses }: Journal): Journal {
  const journal = new Journal();
  for (const [id, holding] of holdings) journal.holdings.set(id, holding);
  for (const pause of pauses) {
    const isDecisive = [...holdings.values()].some(
      ({ process, at, endedAt }) =>
        process === pause.process &&
        [at, endedAt].some((time) => time >= pause.from && time <= pause.to),
    );
    if (isDecisive) journal.pauses.push(pause);
  }
  return journal;
}
