import { World } from "@mosaik/testing";
import {
  checkCopies,
  checkExclusion,
  checkExpiry,
  checkInvariants,
  checkJobs,
  checkOrder,
  checkSchedule,
  checkScheduledJobs,
  isCopyOf,
} from "./checks.ts";
import { Deployment } from "./deployment.ts";
import { FinalLog } from "./final-log.ts";
import { Nemesis } from "./nemesis.ts";
import { drawPlan, type Plan } from "./plan.ts";
import { Book, Ticks } from "./program.ts";
import { checkStructures } from "./structures.ts";

/** The result of a seed. */
export interface Outcome {
  readonly violations: readonly string[];
  /** How often each thing happened. */
  readonly counts: Readonly<Record<string, number>>;
  /** A hash of all events, which is the same whenever the seed is run. */
  readonly hash: number;
}

/** The time in which everything must work again once the faults have ended, in milliseconds. */
const recoveryMs = 90_000;

/** The processes, roles and faults of a seed. */
export function planOf(seed: number): Plan {
  return drawPlan(new World({ seed }).random("plan"));
}

/** Runs data nodes and clients under the faults of a seed, and checks all that they saw. `trace` gets each event. */
export async function simulate(seed: number, trace?: (line: string) => void): Promise<Outcome> {
  const world = new World({ seed });
  const plan = planOf(seed);
  trace?.(JSON.stringify(plan));
  const deployment = new Deployment(world, plan, trace);
  const { journal, counts } = deployment;
  using log = new FinalLog(() => world.elapsedMs);
  const epochMs = world.clock().now();
  await world.settle(play(deployment, log), { withinMs: 600_000 }).catch((error: unknown) => {
    journal.violations.push(error instanceof Error ? `${error.stack}` : `${error}`);
  });
  const steps = log.steps();
  const violations = [
    ...log.violations,
    ...checkOrder(journal, steps),
    ...checkInvariants(steps),
    ...checkExpiry(journal, steps),
    ...checkExclusion(journal),
    ...checkSchedule(journal, epochMs),
    ...checkScheduledJobs(journal, log, epochMs),
    ...checkStructures(journal, log.structureSteps()),
    ...checkCopies(journal, steps),
    ...checkJobs(journal, steps, false),
    ...journal.violations,
  ];
  const operations = [...journal.operations.values(), ...journal.structureOperations.values()];
  for (const { outcome, error } of operations) {
    deployment.count(error ?? (outcome === "failed" ? "notApplied" : outcome));
    if (error !== undefined && plan.faults.length === 0)
      violations.push(`${error} although there was no fault`);
  }
  Object.assign(counts, {
    holdings: journal.holdings.size,
    copies: journal.copies.length,
    jobs: journal.jobRuns.length,
    scheduledJobs: log.scheduledJobs().length,
    structureCalls: journal.structureOperations.size,
  });
  return { violations, counts, hash: deployment.hash };
}

async function play(deployment: Deployment, log: FinalLog): Promise<void> {
  const { machines, journal, world } = deployment;
  const expect = async (what: string, holds: () => boolean): Promise<void> => {
    if (await deployment.until(holds, recoveryMs)) return;
    const states = deployment.dataNodes.map(
      ({ number, status }) => `${number}: ${status?.state} ${status?.role} ${status?.reason ?? ""}`,
    );
    throw new Error(
      `after ${recoveryMs} ms without a fault, it is still not true that ${what} (${states.join("; ")})`,
    );
  };
  for (const machine of machines) await machine.start();
  await expect("the data nodes have started", () => deployment.isSettled);
  await new Nemesis(deployment).play();

  deployment.isResting = true;
  await Promise.all(machines.map((machine) => machine.start()));
  await expect("the data nodes have settled", () => deployment.isSettled);
  const calmAt = deployment.now;
  await world.within(recoveryMs, Promise.all(machines.map(({ life }) => life?.program.rest())));
  const running = machines.filter(({ life }) => life !== undefined);
  // Every process can read again. Its earlier writes are over by then, since they have all returned.
  await Promise.all(running.map(({ life }) => life?.node.open(Book)));

  const playing = (role: string) =>
    running.filter(({ roles }) => roles.some((one) => one === role));
  const holdings = () => [...journal.holdings.values()];
  for (const kind of ["watch", "replica"]) {
    await expect(`every ${kind} has the final state`, () =>
      playing(kind).every(({ number }) => {
        const copy = journal.copies.findLast((one) => one.of === kind && one.process === number);
        return copy !== undefined && isCopyOf(log.steps().at(-1)?.state ?? {}, copy.values);
      }),
    );
  }
  if (playing("elect").length > 0) {
    await expect("someone is elected", () =>
      holdings().some(({ name, endedAt }) => name === "election" && endedAt > calmAt),
    );
  }
  if (playing("schedule").length > 0) {
    await expect("the schedule runs", () =>
      holdings().some(({ name, at }) => name === "schedule" && at > calmAt),
    );
  }
  const [scheduler] = playing("queue-schedule");
  const schedules = await (await scheduler?.life?.node.open(Ticks))?.schedules();
  // A restore loses a schedule that is younger than the backup.
  const mustExist = journal.scheduledAt !== undefined && journal.restores.length === 0;
  if (mustExist || schedules?.length === 1) {
    await expect("the schedule of the queue adds jobs, and all of them have run", () => {
      const jobs = log.scheduledJobs();
      const last = jobs.at(-1);
      const ran = new Set(journal.jobRuns.map(({ job }) => job));
      return (
        last !== undefined &&
        last.at > calmAt &&
        jobs.every(({ id, epoch, at }) => ran.has(id) || epoch !== last.epoch || at > calmAt)
      );
    });
  }
  if (playing("worker").length > 0) {
    await expect(
      "all jobs have run",
      () => checkJobs(journal, log.steps(), true).next().done === true,
    );
  }
}
