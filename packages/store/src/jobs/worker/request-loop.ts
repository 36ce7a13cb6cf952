import type { Clock, Random, Timer } from "@mosaik/primitives";
import { backoffMs, OncePerTurn } from "@mosaik/primitives/internal";
import { workerBackoff } from "../../config.ts";

/** What a {@link RequestLoop} asks and tells its worker. */
interface RequestHost {
  /** Makes the next request, if one is needed. */
  next(): Promise<void> | undefined;
  /** A request has failed. `failures` counts the failures in a row, including this one. */
  failed(error: unknown, failures: number): void;
  /** A request or a backoff has ended. */
  changed(): void;
}

type Phase =
  | { readonly state: "idle" }
  | { readonly state: "sending" }
  | { readonly state: "backing-off"; readonly timer: Timer };

/** Makes the requests of a worker one at a time, so that all that happens meanwhile shares the next request. */
export class RequestLoop {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #host: RequestHost;
  readonly #turn: OncePerTurn;
  #phase: Phase = { state: "idle" };
  #failures = 0;
  /** This is no phase, because a request may still be in flight. */
  #isClosed = false;

  constructor(clock: Clock, random: Random, host: RequestHost) {
    this.#clock = clock;
    this.#random = random;
    this.#host = host;
    this.#turn = new OncePerTurn(clock, () => void this.#send());
  }

  get isSending(): boolean {
    return this.#phase.state === "sending";
  }

  /** Asks the worker for a request in the next turn of the event loop, if the loop is idle then. */
  schedule(): void {
    this.#turn.schedule();
  }

  close(): void {
    this.#isClosed = true;
    if (this.#phase.state === "backing-off") this.#phase.timer.cancel();
  }

  async #send(): Promise<void> {
    if (this.#phase.state !== "idle" || this.#isClosed) return;
    const request = this.#host.next();
    if (request === undefined) return;
    this.#phase = { state: "sending" };
    try {
      await request;
    } catch (error) {
      return this.#failed(error);
    }
    this.#failures = 0;
    this.#enter({ state: "idle" });
  }

  #failed(error: unknown): void {
    this.#host.failed(error, ++this.#failures);
    if (this.#isClosed) return this.#enter({ state: "idle" });
    const delayMs = backoffMs(workerBackoff, this.#failures, this.#random);
    const timer = this.#clock.after(delayMs, () => this.#enter({ state: "idle" }));
    this.#enter({ state: "backing-off", timer });
  }

  #enter(phase: Phase): void {
    this.#phase = phase;
    this.#host.changed();
  }
}
