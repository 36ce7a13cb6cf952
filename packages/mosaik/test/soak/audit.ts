import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { PorcupineOperation } from "../../../groups/test/processes/porcupine.ts";
import {
  checkCopies,
  checkExclusion,
  checkExpiry,
  checkInvariants,
  checkJobs,
  checkOrder,
  checkSchedule,
  isCopyOf,
} from "../../../store/src/simulation/checks.ts";
import type { Step } from "../../../store/src/simulation/events.ts";
import { Journal } from "../../../store/src/simulation/journal.ts";
import type { Role } from "../../../store/src/simulation/program.ts";
import type { Cluster } from "./cluster.ts";
import type { Witness } from "./witness.ts";

/** Lets the writers rest, and waits until the witness has seen all that they wrote. */
export async function quieten(cluster: Cluster, witness: Witness): Promise<void> {
  await cluster.setWriting(false);
  await cluster.settle();
  const book = await witness.readBook();
  await cluster.expect("the witness has the whole book", () => isCopyOf(book, witness.book));
  for (let reads = 0; !(await witness.hasCache()); reads++) {
    if (reads === 1_000) throw new Error("the witness does not get the content of the cache");
  }
}

/** Waits until everything works, now that the faults have ended. */
export async function expectRecovery(cluster: Cluster, witness: Witness): Promise<void> {
  const { journal } = cluster;
  await quieten(cluster, witness);
  const calmAt = cluster.now;
  const clients = cluster.clients.flatMap(({ part }) =>
    part.kind === "clients" ? part.clients : [],
  );
  const playing = (role: Role) => clients.filter(({ roles }) => roles.includes(role));
  for (const kind of ["watch", "replica"] as const) {
    await cluster.expect(`every ${kind} has the final state`, () =>
      playing(kind).every(({ number }) => {
        const copy = journal.copies.findLast((one) => one.of === kind && one.process === number);
        return copy !== undefined && isCopyOf(witness.book, copy.values);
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

/** The checks of the simulation. Those that need every step are left out unless the witness has seen them all. */
export function* audit(
  cluster: Cluster,
  steps: readonly Step[],
  isComplete: boolean,
): Generator<string> {
  const { journal } = cluster;
  yield* journal.violations;
  yield* checkInvariants(isComplete ? steps : []);
  yield* checkExclusion(withDecisivePauses(journal));
  yield* checkSchedule(journal, cluster.epochMs);
  for (const name of readdirSync(cluster.folder).filter((one) => one.startsWith("output-"))) {
    const lines = readFileSync(join(cluster.folder, name), "utf8").split("\n");
    yield* lines
      .filter((line) => /please report|machine threw/.test(line))
      .map((line) => `${name}: ${line}`);
  }
  if (!isComplete) return;
  yield* checkOrder(journal, atEarliest(journal, steps));
  yield* checkExpiry(journal, steps);
  yield* checkCopies(journal, steps);
  yield* checkJobs(journal, steps, false);
}

/** The operations on the book. Porcupine's model has no clock, so it cannot judge the entries of the cache. */
export function historyOf(journal: Journal): PorcupineOperation[] {
  return [...journal.operations.values()].flatMap((operation) => {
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
