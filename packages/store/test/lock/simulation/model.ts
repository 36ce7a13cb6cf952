// What `node.lead` promises, judged by what the functions have seen. The times are those of its documentation.
import { calmAfter, isCalm } from "@mosaik/simulator";
import { type Candidate, type Run, type Stage, stopMsOf } from "./candidate.ts";

const readyAfterMs = 20_000;
const unreadyAfterThrowMs = 60_000;
const stepDownWithinMs = 5_000;
/** The time in which a node joins, or the data nodes notice the end of a lease and tell the next leader. */
const slackMs = 2_000;

/** The model of one election. */
export class Election {
  readonly name: string;
  /** Those of all processes so far. */
  readonly candidates: Candidate[] = [];
  readonly #stage: Stage;

  constructor(stage: Stage, name: string) {
    this.#stage = stage;
    this.name = name;
  }

  get runs(): Run[] {
    return this.candidates.flatMap(({ runs }) => runs).sort((a, b) => a.startedAt - b.startedAt);
  }

  /** The function that runs now, and has not been told to stop. */
  get leader(): Run | undefined {
    const { now } = this.#stage.sim;
    return this.runs.findLast(({ abortedAt, endedAt }) => Math.min(abortedAt, endedAt) > now);
  }

  /** Whether the leader is the best healthy candidate, or a healthy one that does not pass the option. */
  get isAtRest(): boolean {
    const leader = this.leader?.candidate;
    const healthy = this.candidates.filter(
      ({ process, conduct }) => process.isAlive && !conduct.isBroken && !conduct.isInCrashLoop,
    );
    if (leader === undefined || !healthy.includes(leader)) return false;
    const isBetter = ({ conduct, score }: Candidate) => conduct.spreads && score > leader.score;
    return !leader.conduct.spreads || !healthy.some(isBetter);
  }

  /** The time limits, which hold in a calm cluster. This is called several times a second. */
  *checkNow(): Generator<string> {
    const { sim, plan } = this.#stage;
    const { leader, runs } = this;
    const calmAt = calmAfter(sim.faults);
    const standing = this.candidates.filter(({ process }) => process.isAlive && !process.isClosing);
    if (leader !== undefined) {
      if (!leader.candidate.conduct.spreads) return;
      for (const rival of standing) {
        if (!rival.conduct.spreads || rival.score <= leader.candidate.score) continue;
        if (sim.now > Math.max(leader.startedAt, this.#surelyReadyAt(rival)) + stepDownWithinMs)
          yield `${leader.candidate} does not step down for ${rival}`;
      }
      return;
    }
    const vacantAt = Math.max(calmAt, ...runs.map((run) => this.#keepsNameUntil(run)));
    // The claim of a dead process stays until its lease ends. It may be ahead of candidates that are just as new.
    const crashedAt = Math.max(
      0,
      ...this.candidates.map(({ exitedAt }) => exitedAt).filter(Number.isFinite),
    );
    for (const one of standing) {
      const hasPriorityAt = one.conduct.spreads ? this.#surelyStandsAt(one) + readyAfterMs : 0;
      const since = Math.max(
        vacantAt,
        this.#surelyStandsAt(one),
        Math.min(crashedAt, hasPriorityAt),
      );
      if (sim.now > since + plan.leaseMs + slackMs)
        yield `nobody has led since ${Math.round(since)}, although ${one} stands`;
    }
  }

  /** Why each leader has stopped, and how long it has kept its name. */
  *checkRuns(): Generator<string> {
    const { sim, journal } = this.#stage;
    const { runs } = this;
    for (const [at, run] of runs.entries()) {
      const { candidate, cause, abortedAt } = run;
      if (cause === undefined) continue;
      sim.count(cause);
      const what = `${candidate} has ${cause} at ${Math.round(abortedAt)}`;
      if (cause === "lost") {
        if (isCalm(sim.faults, abortedAt, abortedAt)) yield `${what}, although there was no fault`;
        continue;
      }
      if (cause === "stepped down") {
        if (!candidate.conduct.spreads) yield `${what}, although it does not pass the option`;
        else if (!this.candidates.some((rival) => this.#mayDisplace(rival, run)))
          yield `${what}, although no better candidate was ready`;
      }
      const until = this.#keepsNameUntil(run);
      if (until < run.endedAt) sim.count("ignoredSignals");
      const { number } = candidate.process.machine;
      const mayBeLost = run.isLost || journal.wasPaused(number, run.startedAt, until);
      if (mayBeLost && !isCalm(sim.faults, abortedAt, until)) continue;
      // A process that was paused may start its function under a lease that has ended.
      const next = runs
        .slice(at + 1)
        .find(
          ({ candidate: { process }, startedAt }) =>
            !journal.wasPaused(process.machine.number, startedAt - 1, startedAt),
        );
      if (next !== undefined && next.startedAt < until)
        yield `${what}, and ${next.candidate} has begun before its stop time was over`;
    }
  }

  #keepsNameUntil({ abortedAt, endedAt, cause }: Run): number {
    return Math.min(endedAt, abortedAt + (cause === "lost" ? 0 : stopMsOf(this.#stage.plan)));
  }

  /** Whether a rival is better than a leader, and may have been ready shortly before that leader stepped down. */
  #mayDisplace(rival: Candidate, { candidate, abortedAt }: Run): boolean {
    const { sim, plan } = this.#stage;
    if (!rival.conduct.spreads || rival.score <= candidate.score) return false;
    const lastSeenAt = Math.min(abortedAt, rival.exitedAt);
    if (lastSeenAt < rival.process.startedAt + readyAfterMs) return false;
    // A fault can keep an old claim in the queue, and a restore can bring it back.
    if (!isCalm(sim.faults, abortedAt - stepDownWithinMs, abortedAt)) return true;
    const hasExpired = abortedAt > lastSeenAt + plan.leaseMs + slackMs;
    return !hasExpired && lastSeenAt >= unreadyUntil(rival, abortedAt);
  }

  /** From when a candidate is in the queue at the latest, unless it leads. */
  #surelyStandsAt({ process, runs, throws }: Candidate): number {
    const backoffEnds = throws.map((at, earlier) => at + 1_200 * 2 ** earlier);
    const since = [process.startedAt, runs.at(-1)?.endedAt ?? 0, ...backoffEnds];
    return Math.max(calmAfter(this.#stage.sim.faults), ...since) + slackMs;
  }

  #surelyReadyAt(candidate: Candidate): number {
    const unreadyAt = unreadyUntil(candidate, Number.POSITIVE_INFINITY);
    return Math.max(this.#surelyStandsAt(candidate) + readyAfterMs, unreadyAt + slackMs);
  }
}

/** When the wait ends that a candidate has earned with its throws before a time. */
function unreadyUntil({ throws }: Candidate, before: number): number {
  const earlier = throws.filter((at) => at < before);
  return Math.max(0, ...earlier.map((at, count) => at + unreadyAfterThrowMs * 2 ** count));
}
