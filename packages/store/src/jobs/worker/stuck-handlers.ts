import type { Clock, Logger, Timer } from "@mosaik/primitives";
import { queueLimits } from "../queue/operations/limits.ts";

/** What {@link StuckHandlers} needs of its worker. */
interface StuckHandlersInit {
  readonly clock: Clock;
  readonly log: Logger;
  readonly queue: string;
  readonly leaseMs: number;
  /** There is something new to report. This may be long after the worker has closed. */
  changed(): void;
}

/** The run that a stuck handler or step belongs to. */
interface StuckRun {
  readonly registrationId: number;
  readonly token: number;
  /** The id of its job. */
  readonly id: string;
}

interface Watched extends StuckRun {
  /** Expires after a lease period. Many handlers that are slow to stop may overlap, so each has its own timer. */
  readonly timer: Timer | undefined;
}

/**
 * The handlers that have outlived their runs, and the functions of steps that have outlived their timeouts. Each request
 * names their runs, so that the queue starts no other job of their keys meanwhile.
 */
export class StuckHandlers {
  readonly #init: StuckHandlersInit;
  readonly #handlers = new Map<number, Watched>();
  readonly #longStuck = new Set<number>();
  readonly #steps = new Set<Watched>();
  readonly #unreported = new Set<number>();
  #isClosed = false;

  constructor(init: StuckHandlersInit) {
    this.#init = init;
  }

  /** The number of handlers that have been stuck for a lease period. */
  get longStuck(): number {
    return this.#longStuck.size;
  }

  /** The ids of the registrations that need a request, because the queue may hold the wrong keys for them. */
  get unreported(): ReadonlySet<number> {
    return this.#unreported;
  }

  add(run: StuckRun): void {
    if (this.#isClosed) return;
    const { clock, log, queue, leaseMs } = this.#init;
    const timer = clock.after(leaseMs, () => {
      const message =
        "a handler has not returned one lease period after its signal aborted. It can no longer commit with its run, " +
        "but other runs of its job or its key may now overlap with it; pass run.signal to what it waits for";
      log.warn(message, { queue, id: run.id, leaseMs });
      this.#longStuck.add(run.token);
      this.#init.changed();
    });
    this.#handlers.set(run.token, { ...run, timer });
  }

  /** Notes that a handler has returned, whether or not it was stuck. */
  returned(token: number): void {
    const handler = this.#handlers.get(token);
    if (handler === undefined) return;
    this.#handlers.delete(token);
    this.#longStuck.delete(token);
    this.#freeKey(handler);
  }

  /** Watches the function of a step until it has returned, but for at most a lease period. */
  addStep(run: StuckRun, step: string, returned: Promise<void>): void {
    const { clock, log, queue, leaseMs } = this.#init;
    const forget = (): void => {
      if (this.#steps.delete(watched)) this.#freeKey(watched);
    };
    const giveUp = (): void => {
      const message =
        "a step has not returned one lease period after its timeout. It can no longer commit with its run, but its " +
        "next attempt or other jobs of its key may now overlap with it; pass step.signal to what it waits for";
      log.warn(message, { queue, id: run.id, step, leaseMs });
      forget();
    };
    const watched = { ...run, timer: this.#isClosed ? undefined : clock.after(leaseMs, giveUp) };
    this.#steps.add(watched);
    void returned.then(forget);
  }

  /** The tokens of the runs whose keys the queue has to hold for a registration. */
  toReport(registrationId: number): number[] {
    const tokens: number[] = [];
    for (const handler of this.#handlers.values())
      if (handler.registrationId === registrationId) tokens.push(handler.token);
    for (const step of this.#steps) {
      // A request has no room for more, so the keys of any further steps are not held.
      if (step.registrationId === registrationId && tokens.length < queueLimits.concurrency)
        tokens.push(step.token);
    }
    return tokens;
  }

  markUnreported(registrationId: number): void {
    this.#unreported.add(registrationId);
  }

  /** Notes that the queue has received these tokens. If they have changed meanwhile, another request is needed. */
  confirm(registrationId: number, tokens: readonly number[]): void {
    if (!this.#unreported.has(registrationId)) return;
    if (tokens.join() === this.toReport(registrationId).join())
      this.#unreported.delete(registrationId);
  }

  /** Returns {@link unreported}, and expects no confirmation. */
  takeUnreported(): number[] {
    const registrationIds = [...this.#unreported];
    this.#unreported.clear();
    return registrationIds;
  }

  /** Cancels the timers. Handlers that return later are still noted, so that their keys can be freed. */
  close(): void {
    this.#isClosed = true;
    for (const { timer } of [...this.#handlers.values(), ...this.#steps]) timer?.cancel();
  }

  #freeKey({ registrationId, timer }: Watched): void {
    timer?.cancel();
    this.#unreported.add(registrationId);
    this.#init.changed();
  }
}
