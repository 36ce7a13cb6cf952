import { isMosaikError, MosaikError, type Timer } from "@mosaik/primitives";
import { interrupt, LeaderRun, onAbort } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { electedStop } from "../../config.ts";
import type { Lease } from "../leases.ts";

/** How long an elected function may take to end after its signal has aborted, in milliseconds. */
export function electedStopMs(leaseMs: number): number {
  return Math.min(Math.max(leaseMs, electedStop.shortestMs), electedStop.longestMs);
}

/** What a {@link Term} needs. */
interface TermInit {
  readonly context: Pick<ServiceContext, "clock" | "log" | "lifecycle">;
  readonly name: string;
  /** Names the election in messages. */
  readonly title: string;
  readonly lease: Lease;
  readonly leaseMs: number;
  /** Aborts when the node leaves the election. */
  readonly stopped: AbortSignal;
}

/** The time that is left to end. */
interface Patience {
  readonly timer: Timer;
  readonly busy: Disposable | undefined;
}

type Phase =
  | { readonly state: "leading" }
  /** The signal has aborted. The lock is kept until the function has ended, or the timer has expired. */
  | { readonly state: "stopping"; readonly patience: Patience }
  /** The function has ended. The lock is kept until the handlers of its work have ended too, or the timer has expired. */
  | { readonly state: "draining"; readonly patience: Patience; readonly losing: Disposable }
  /** The lease has been given up. The function may still be running. */
  | { readonly state: "ended" };

/** One run of an elected function. It decides when the function's signal aborts, and when the lock passes on. */
export class Term {
  readonly #init: TermInit;
  readonly #controller = new AbortController();
  readonly #listeners: readonly Disposable[];
  readonly #released = Promise.withResolvers<void>();
  #phase: Phase = { state: "leading" };
  #leader: LeaderRun | undefined;

  constructor(init: TermInit) {
    this.#init = init;
    // The cause may be an error of the application, whose rejections must not be ignored.
    const leave = (cause: unknown): void =>
      this.#stop(new MosaikError("CLOSED", `this node has left ${init.title}`, { cause }));
    this.#listeners = [
      onAbort(init.stopped, leave),
      onAbort(init.lease.signal, (reason) => this.#stop(reason)),
    ];
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Resolves when the lease has been given up. */
  get released(): Promise<void> {
    return this.#released.promise;
  }

  /** The run for which the lease is kept, if the function owns work and the term has not ended. */
  get leader(): LeaderRun | undefined {
    return this.#phase.state === "ended" ? undefined : this.#leader;
  }

  /** Creates the run that owns the work which the function starts. */
  createLeaderRun(identity: LeaderRun["identity"]): LeaderRun {
    const { context, title, lease, leaseMs } = this.#init;
    this.#leader = new LeaderRun({
      clock: context.clock,
      log: context.log,
      lifecycle: context.lifecycle,
      title: `the function of ${title}`,
      identity,
      interrupted: this.signal,
      isLost: () => !lease.isHeld,
      stopMs: electedStopMs(leaseMs),
    });
    return this.#leader;
  }

  /** Stops the function in favour of a better candidate. */
  stepDown(): void {
    this.#stop(new MosaikError("CLOSED", `${this.#init.title} moves to another node`));
  }

  /** Gives the lease up while the function, whose signal has aborted, or a handler of its work is still running. */
  abandon(): void {
    const { context, name, title } = this.#init;
    const { state } = this.#phase;
    if (state !== "stopping" && state !== "draining") return;
    const message = `the function of ${title} ignores its signal or is slow to end, so it may now run beside that of another node`;
    if (this.#leader === undefined) context.log.warn(message, { name });
    else this.#leader.stopWaiting();
    this.#release();
  }

  /** Called when the function has thrown, or has ended after its signal has aborted. */
  end(): void {
    for (const listener of this.#listeners) listener[Symbol.dispose]();
    // Work that the function has left running must stop before the next node starts.
    interrupt(this.#controller, new MosaikError("CLOSED", "the function has failed"));
    const { lease } = this.#init;
    const release = (): void => this.#release();
    if (this.#leader === undefined || this.#leader.hasEnded || !lease.isHeld) return release();
    const patience =
      this.#phase.state === "stopping" ? this.#phase.patience : this.#beginPatience();
    this.#phase = { state: "draining", patience, losing: onAbort(lease.signal, release) };
    void this.#leader.ended.then(release);
  }

  #stop(reason: unknown): void {
    if (this.#phase.state !== "leading") return;
    const { context, name, title, stopped } = this.#init;
    if (!stopped.aborted && isMosaikError(reason, "LEASE_LOST"))
      context.log.warn(`this node no longer leads ${title}: ${reason.message}`, {
        name,
        error: reason,
      });
    this.#phase = { state: "stopping", patience: this.#beginPatience() };
    interrupt(this.#controller, reason);
  }

  #beginPatience(): Patience {
    const { context, leaseMs } = this.#init;
    const { clock } = context;
    const patienceMs = electedStopMs(leaseMs);
    const timer = clock.after(patienceMs, () => this.abandon());
    const busy = clock.preventSkips?.(patienceMs); // the test kit could take the timer for a renewal
    return { timer, busy };
  }

  #release(): void {
    if (this.#phase.state === "ended") return;
    if (this.#phase.state === "stopping" || this.#phase.state === "draining") {
      this.#phase.patience.timer.cancel();
      this.#phase.patience.busy?.[Symbol.dispose]();
    }
    if (this.#phase.state === "draining") this.#phase.losing[Symbol.dispose]();
    this.#phase = { state: "ended" };
    // The client sends this before it closes, so the next node starts at once.
    void this.#init.lease.release();
    this.#released.resolve();
  }
}
