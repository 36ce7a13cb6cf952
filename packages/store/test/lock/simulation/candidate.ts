import { isMosaikError } from "@mosaik/primitives";
import { hashText, onAbort, rendezvousScore, sleep } from "@mosaik/primitives/internal";
import type { Process, Simulation } from "@mosaik/simulator";
import type { Leadership } from "../../../src/index.ts";
import type { Journal } from "../../simulation/journal.ts";
import type { Plan } from "./plan.ts";

/** How a machine takes part. */
export interface Conduct {
  readonly spreads: boolean;
  readonly isBroken?: boolean;
  readonly isInCrashLoop?: boolean;
}

/** One run of an elected function. The time of what has not happened yet is `Infinity`. */
export interface Run {
  readonly candidate: Candidate;
  readonly startedAt: number;
  abortedAt: number;
  /** Why its signal has aborted while it was running. */
  cause?: "stepped down" | "lost" | "closed";
  /** When the function returned or threw, or its process ended. */
  endedAt: number;
  /** Whether its lease was lost, also while it was stopping. */
  isLost: boolean;
}

/** What the candidates of a seed share. */
export interface Stage {
  readonly sim: Simulation;
  readonly plan: Plan;
  readonly journal: Journal;
}

/** How long a function may take to stop, as the documentation of `node.lead` says. */
export function stopMsOf({ leaseMs }: Plan): number {
  return Math.min(Math.max(leaseMs, 5_000), 60_000);
}

/** The part of one process in one election, with all that it has seen. */
export class Candidate {
  readonly process: Process;
  readonly name: string;
  readonly conduct: Conduct;
  /** The candidate with the highest score is the best. */
  readonly score: number;
  readonly runs: Run[] = [];
  /** When its function has thrown while it led. */
  readonly throws: number[] = [];
  exitedAt: number = Number.POSITIVE_INFINITY;
  readonly #stage: Stage;

  constructor(stage: Stage, process: Process, name: string, conduct: Conduct) {
    this.#stage = stage;
    this.process = process;
    this.name = name;
    this.conduct = conduct;
    // A lease names its node by the first half of its id.
    this.score = rendezvousScore(hashText(name), hashText(process.node.peer.slice(0, 32)));
    const options = { leaseMs: stage.plan.leaseMs, ...(conduct.spreads && { spread: true }) };
    process.node
      .lead(name, (leadership) => this.#lead(leadership), options)
      .then(
        () => this.#violation(`lead has resolved after its leader ${this.runs.at(-1)?.cause}`),
        (error: unknown) => {
          if (!process.isClosing || !isMosaikError(error, "CLOSED"))
            this.#violation(`lead has rejected with ${error}`);
        },
      );
  }

  toString(): string {
    return `${this.process.machine.name} (life ${this.process.life}) in ${this.name}`;
  }

  exited(): void {
    this.exitedAt = this.#stage.sim.now;
    for (const run of this.runs) run.endedAt = Math.min(run.endedAt, this.exitedAt);
  }

  async #lead(leadership: Leadership): Promise<void> {
    const { sim, plan } = this.#stage;
    const { clock, dice } = this.process;
    const { signal, lease } = leadership;
    if (!this.process.isAlive) return;
    const run = this.#begin(leadership);
    const misbehaves = (): boolean => sim.isStormy && dice.chance(plan.mischief);
    // Each further throw would double the time for which the run must go on.
    const throws = this.conduct.isBroken || (this.throws.length === 0 && misbehaves());
    try {
      await sleep(clock, throws ? dice.between(0, 2_000) : Infinity, signal).catch(() => {});
      if (!signal.aborted) {
        if (lease.isHeld) this.throws.push(sim.now);
        throw new Error("the feed is unreachable");
      }
      const stopMs = stopMsOf(plan);
      // It saves its state, or ignores its signal.
      const savingMs = dice.pick([0, dice.between(0, stopMs), stopMs - 100]);
      await sleep(clock, misbehaves() ? stopMs + dice.between(1, 10_000) : savingMs);
      if (dice.chance(0.3)) throw signal.reason;
    } finally {
      run.endedAt = Math.min(run.endedAt, sim.now);
      sim.trace(`${this} ends`);
    }
  }

  #begin({ token, signal, lease }: Leadership): Run {
    const { sim, journal } = this.#stage;
    const { process, name } = this;
    const run: Run = {
      candidate: this,
      startedAt: sim.now,
      abortedAt: Number.POSITIVE_INFINITY,
      endedAt: Number.POSITIVE_INFINITY,
      isLost: false,
    };
    this.runs.push(run);
    sim.trace(`${this} leads with ${token}`);
    const holder = { process: process.machine.number, id: `${this} ${this.runs.length}` };
    journal.take({ kind: "held", ...holder, name, token, askedAt: process.startedAt, at: sim.now });
    onAbort(lease.signal, (reason) => {
      run.isLost = run.endedAt > sim.now && isMosaikError(reason, "LEASE_LOST");
      journal.take({ kind: "ended", ...holder, at: sim.now, isLost: run.isLost });
    });
    onAbort(signal, (reason) => {
      if (run.endedAt <= sim.now) return;
      run.abortedAt = sim.now;
      if (isMosaikError(reason, "LEASE_LOST")) run.cause = "lost";
      else run.cause = process.isClosing ? "closed" : "stepped down";
      sim.trace(`${this} must stop: ${reason}`);
    });
    return run;
  }

  #violation(text: string): void {
    // The promises of a dead process still settle.
    if (this.process.isAlive) this.#stage.sim.violation(`for ${this}, ${text}`);
  }
}
