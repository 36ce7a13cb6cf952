import { backoffMs, isMosaikError, type PeerId, type Timer } from "@mosaik/primitives";
import { nextCronTime } from "@mosaik/primitives/cron";
import { jobLimits } from "../config.ts";
import type { EncodedChange } from "../machine.ts";
import type { CollectionAccess } from "../operations.ts";
import { execute, machineOf } from "./access.ts";
import type { JobMachine, ScheduleFields, WorkerFields } from "./job-machine.ts";

/** The number of jobs that may start in a time. */
export interface StartRate {
  readonly jobs: number;
  readonly perMs: number;
}

/** The completed jobs that a queue keeps. */
export interface Retention {
  /** Number of jobs. Default: 1,000. */
  readonly jobs?: number;
  /** Time since their completion, ms. Default: a day. */
  readonly forMs?: number;
}

/** Settings of {@link LeaderDuties}. */
export interface DutiesInit {
  readonly access: CollectionAccess;
  readonly rate: StartRate | undefined;
  readonly retain: Required<Retention>;
}

/** A worker as the leader last saw it. */
interface Sighting {
  readonly beats: number;
  /** True if its node is in the catalog, or connected to a member that the leader has a bond with. */
  readonly isHere: boolean;
  /** The time since which neither has changed, on the monotonic clock. */
  readonly sinceMs: number;
}

/**
 * The duties of the leader of a queue, which brings time into it: ends the leases of lost workers, ends delays,
 * refills the rate limit, and forgets old jobs.
 *
 * The leader measures leases itself, so they do not depend on clocks that agree. It only says that a worker gave
 * no sign of life since the last one in the state: a worker that did keeps its jobs.
 */
export class LeaderDuties {
  readonly #init: DutiesInit;
  #sightings: ReadonlyMap<string, Sighting> = new Map();
  /** The time since which there are more completed jobs than the queue keeps, on the monotonic clock. */
  #fullSinceMs: number | undefined;
  #timer: Timer | undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #isBusy = false;
  #isLeader = false;

  constructor(init: DutiesInit) {
    this.#init = init;
    const { group, collectionState, catalog } = init.access;
    const review = (): void => this.#reviewIn(jobLimits.reviewGapMs);
    const subscriptions = [collectionState.changed.subscribe(review), catalog.subscribe(review)];
    const follow = (): void => {
      const isLeader = group.status.value.role === "leader";
      if (isLeader !== this.#isLeader) this.#sightings = new Map();
      this.#isLeader = isLeader;
      review(); // a worker may have lost its connections
    };
    group.status.subscribe(follow, () => {
      this.#isLeader = false;
      this.#timer?.cancel();
      for (const subscription of subscriptions) subscription[Symbol.dispose]();
    });
    follow();
  }

  #reviewIn(ms: number): void {
    if (!this.#isLeader || this.#isBusy) return;
    const { clock } = this.#init.access.context;
    const dueMs = clock.monotonic() + ms;
    if (this.#dueMs <= dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = dueMs;
    this.#timer = clock.after(ms, () => {
      this.#dueMs = Number.POSITIVE_INFINITY;
      void this.#review();
    });
  }

  async #review(): Promise<void> {
    if (!this.#isLeader || this.#isBusy) return;
    this.#isBusy = true;
    let nextMs: number = jobLimits.reviewGapMs;
    const { access } = this.#init;
    try {
      const { changes, waitMs } = this.#decide(machineOf(access));
      for (const change of changes) await execute(access, change);
      if (changes.length === 0) nextMs = waitMs;
    } catch (error) {
      if (!isMosaikError(error)) access.context.log.error("a queue cannot be reviewed", { error });
      nextMs = jobLimits.resendMs;
    }
    this.#isBusy = false;
    if (nextMs < Number.POSITIVE_INFINITY) this.#reviewIn(Math.min(nextMs, jobLimits.reviewMaxMs));
  }

  /** The changes that are due, and the time until the next one, ms. */
  #decide(machine: JobMachine): { readonly changes: EncodedChange[]; readonly waitMs: number } {
    const { clock } = this.#init.access.context;
    const nowMs = clock.now();
    const changes: EncodedChange[] = [];
    let waitMs = Number.POSITIVE_INFINITY;
    /** Adds a change if it is due, or waits for it. */
    const when = (inMs: number, change: () => EncodedChange): void => {
      if (inMs <= 0) changes.push(change());
      else waitMs = Math.min(waitMs, inMs);
    };
    const delayed = machine.first("delayed");
    if (delayed) when(delayed.atMs - nowMs, () => ["due", nowMs]);
    const { rate, retain } = this.#init;
    const { permits, permittedMs } = machine;
    if (rate === undefined && permits >= 0) changes.push(["permit", -1, nowMs]);
    if (rate !== undefined && (permits < 0 || (permits === 0 && machine.count("waiting") > 0))) {
      const inMs = Math.min(permittedMs + rate.perMs - nowMs, rate.perMs); // the clock may have been set
      when(permits < 0 ? 0 : inMs, () => ["permit", rate.jobs, nowMs]);
    }
    const completed = machine.first("completed");
    const extra = machine.count("completed") - retain.jobs;
    const monotonicMs = clock.monotonic();
    if (extra <= 0) this.#fullSinceMs = undefined;
    else this.#fullSinceMs ??= monotonicMs;
    if (completed) {
      const fullMs = (this.#fullSinceMs ?? 0) + jobLimits.forgetAfterMs - monotonicMs;
      const extraMs = extra >= jobLimits.forgetJobs ? 0 : extra > 0 ? fullMs : Infinity;
      const inMs = Math.min(extraMs, completed.atMs + retain.forMs - nowMs);
      when(inMs, () => ["forget", nowMs - retain.forMs, retain.jobs]);
    }
    for (const schedule of machine.mode === "draining" ? [] : machine.schedules)
      when(schedule.nextMs - nowMs, () => fired(schedule, nowMs));
    const sightings = new Map<string, Sighting>();
    for (const worker of machine.workers) {
      const sighting = this.#sightingOf(worker);
      sightings.set(worker.id, sighting);
      when(this.#leaseLeft(worker, sighting), () => lostWorker(machine, worker, nowMs));
    }
    this.#sightings = sightings;
    return { changes, waitMs };
  }

  #sightingOf({ id, peer, beats, running }: WorkerFields): Sighting {
    const before = this.#sightings.get(id);
    const isHere = this.#isHere(peer);
    const isIdle = running === 0 && isHere; // it holds no lease
    if (before?.beats === beats && before.isHere === isHere && !isIdle) return before;
    return { beats, isHere, sinceMs: this.#init.access.context.clock.monotonic() };
  }

  /** The time until a worker counts as lost, ms. */
  #leaseLeft({ running, leaseMs }: WorkerFields, { isHere, sinceMs }: Sighting): number {
    if (isHere && running === 0) return Number.POSITIVE_INFINITY;
    const leftMs = isHere ? leaseMs : jobLimits.missingMs;
    return sinceMs + leftMs - this.#init.access.context.clock.monotonic();
  }

  #isHere(peer: PeerId): boolean {
    const { catalog, group } = this.#init.access;
    const { me, peers } = catalog.value;
    if (peer === me.peer || peers.has(peer)) return true;
    const { bonds, members } = group.status.value;
    return bonds.includes(peer) || members.some((member) => member.bonds.includes(peer));
  }
}

/** The change that adds the job of a schedule. Of several times that have passed, the first one counts. */
function fired({ name, cron, timeZone, nextMs }: ScheduleFields, nowMs: number): EncodedChange {
  const laterMs = nextCronTime(cron, timeZone, nowMs) ?? Number.MAX_SAFE_INTEGER;
  return ["fire", name, nextMs, laterMs, `${name}@${new Date(nextMs).toISOString()}`];
}

/** The change that ends the leases of a worker. Jobs that lost several workers wait longer each time. */
function lostWorker(
  machine: JobMachine,
  { id, beats }: WorkerFields,
  nowMs: number,
): EncodedChange {
  const later: [key: string, atMs: number][] = [];
  for (const { key, losses } of machine.runBy(id)) {
    if (losses === 0) continue;
    later.push([key, nowMs + backoffMs(jobLimits.lossBackoff, losses, "no-jitter")]);
  }
  return ["leave", id, beats, later];
}
