import { every } from "@mosaik/primitives/internal";
import type { ProblemReporter } from "@mosaik/transport";
import type { KeyspaceClient } from "../../client/client.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { idleCheckMs, stallCheckMs, stallMs } from "../config.ts";
import { WorkerStalled } from "../problems.ts";
import { decodeJobId } from "../queue/job-format.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { BlockingRead } from "../queue/operations/reads/stalls.ts";

/** The jobs that a worker holds, by the tokens of their runs. */
type HeldJobs = ReadonlyMap<number, { readonly key: Key; readonly run: WatchedRun | undefined }>;

interface WatchedRun {
  readonly hasTimeLimit: boolean;
  readonly outsideStepsAfter: number | undefined;
}

/** Since when the checks have seen a run without progress, and since when with its present `outsideStepsAfter`. */
interface Quiet {
  readonly since: number;
  readonly outsideStepsAfter: number | undefined;
  readonly inPlaceSince: number;
}

/**
 * Reports the problem `worker.stalled` while a backlog waits for a handler that shows no progress and has no time limit.
 * A workflow that is stalled outside its steps is reported without a backlog, because it has no long work to do there.
 * It also logs if the worker gets no jobs although there is a backlog, which the data nodes report to the verdict.
 */
export class StallWatch {
  readonly #client: KeyspaceClient;
  readonly #queue: CollectionRef;
  readonly #held: HeldJobs;
  readonly #findBlocking: BlockingRead;
  readonly #changed: () => void;
  #hanging = 0;
  #stop: (() => void) | undefined;
  /** When a check first saw each run since its last progress. A run that ends between two checks costs nothing. */
  #quiet = new Map<number, Quiet>();
  /** From when on a worker that still has no job asks whether there is a backlog. */
  #idleCheckAt: number;
  /** How many answers in a row have said that the queue starts nothing. */
  #idleAnswers = 0;
  #state: "waiting" | "asking" | "closed" = "waiting";
  readonly #problems: ProblemReporter;

  constructor(
    client: KeyspaceClient,
    queue: CollectionRef,
    held: HeldJobs,
    findBlocking: BlockingRead,
    changed: () => void,
  ) {
    this.#changed = changed;
    this.#client = client;
    this.#problems = client.context.diagnostics.problems();
    this.#queue = queue;
    this.#held = held;
    this.#findBlocking = findBlocking;
    this.#idleCheckAt = client.context.clock.now() + stallMs;
  }

  /**
   * The number of handlers that show no progress, once one of them was reported. They keep counting if other workers
   * take over the backlog, although that ends the problem.
   */
  get hanging(): number {
    return this.#hanging;
  }

  start(): void {
    this.#stop = every(this.#client.context.clock, stallCheckMs, () => this.#check());
  }

  progressed(token: number): void {
    this.#quiet.delete(token);
  }

  close(): void {
    this.#state = "closed";
    this.#stop?.();
    this.#show(undefined);
  }

  #check(): void {
    const now = this.#client.context.clock.now();
    const before = this.#quiet;
    const quiet: Key[] = [];
    let outsideSteps: Key | undefined;
    this.#quiet = new Map();
    for (const [token, { key, run }] of this.#held) {
      if (run === undefined || run.hasTimeLimit) continue;
      const { outsideStepsAfter } = run;
      const seen = before.get(token);
      const since = seen?.since ?? now;
      const isInPlace = seen !== undefined && seen.outsideStepsAfter === outsideStepsAfter;
      const inPlaceSince = isInPlace ? seen.inPlaceSince : now;
      this.#quiet.set(token, { since, outsideStepsAfter, inPlaceSince });
      if (now - since >= stallMs) quiet.push(key);
      if (outsideStepsAfter !== undefined && now - inPlaceSince >= stallMs) outsideSteps ??= key;
    }
    if (this.#held.size > 0) {
      this.#idleCheckAt = now + stallMs;
      this.#idleAnswers = 0;
    }
    if (this.#hanging > 0 || this.#problems.has(WorkerStalled)) {
      this.#hanging = quiet.length;
      this.#changed();
    }
    if (outsideSteps !== undefined) return this.#showOutsideSteps(outsideSteps);
    if (quiet.length === 0) this.#show(undefined);
    const isIdleCheckDue = now >= this.#idleCheckAt;
    if (this.#state !== "waiting" || (quiet.length === 0 && !isIdleCheckDue)) return;
    if (isIdleCheckDue) this.#idleCheckAt = now + idleCheckMs;
    this.#state = "asking";
    void this.#ask(quiet)
      .catch(() => undefined) // data nodes that do not answer are a problem of their own
      .then((blocking) => {
        if (this.#state === "closed") return;
        this.#state = "waiting";
        this.#show(blocking?.job);
        if (blocking !== undefined) this.#noteIdle(blocking.isIdle);
      });
  }

  /** Takes one batch of jobs after the other from `quiet`, until the backlog waits for one of them. */
  async #ask(quiet: Key[]) {
    for (;;) {
      const batch = quiet.splice(0, queueLimits.batchJobs);
      const blocking = await this.#client.run(call(this.#queue, this.#findBlocking, batch));
      if (blocking.job !== undefined || quiet.length === 0) return blocking;
    }
  }

  /** Logs the second answer in a row, because the first may have seen a job that was about to start. */
  #noteIdle(isIdle: boolean): void {
    this.#idleAnswers = isIdle ? this.#idleAnswers + 1 : 0;
    if (this.#idleAnswers !== 2) return;
    const queue = this.#queue.name;
    const message =
      `"${queue}" has a backlog, but has started nothing for ${stallMs / 60_000} minutes although this worker is idle; ` +
      "check the quotas of the key space and of this node's ticket";
    this.#client.context.log.warn(message, { queue });
  }

  #showOutsideSteps(job: Key): void {
    const queue = this.#queue.name;
    const message =
      `a workflow of "${queue}" has spent ${stallMs / 60_000} minutes outside its steps and waits; a limiter around a ` +
      "wait never gets its permit back, so put limiters only around steps, and move slow work into a step";
    this.#problems.set(WorkerStalled, { queue }, message, { id: decodeJobId(job) });
  }

  #show(blocking: Key | undefined): void {
    if (blocking === undefined) return this.#problems.clear(WorkerStalled);
    const queue = this.#queue.name;
    const message =
      `a handler of "${queue}" has shown no progress for ${stallMs / 60_000} minutes, and a backlog waits for it; ` +
      "set timeoutMs to the time that it may take";
    this.#problems.set(WorkerStalled, { queue }, message, { id: decodeJobId(blocking) });
  }
}
