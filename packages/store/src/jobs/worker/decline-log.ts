import type { ServiceContext } from "@mosaik/transport";
import { declineLogMs } from "../config.ts";

/** Logs the jobs that a worker declines. A bad release declines every job, so it writes at most one line a minute. */
export class DeclineLog {
  readonly #context: ServiceContext;
  readonly #queue: string;
  #declinedJobs = 0;
  #quietUntilMs = Number.NEGATIVE_INFINITY;

  constructor(context: ServiceContext, queue: string) {
    this.#context = context;
    this.#queue = queue;
  }

  note(id: string, reason: Error): void {
    const { clock, log } = this.#context;
    this.#declinedJobs++;
    if (clock.monotonic() < this.#quietUntilMs) return;
    this.#quietUntilMs = clock.monotonic() + declineLogMs;
    log.warn(
      "a worker has declined a job that it cannot run, so the job waits for another worker",
      {
        queue: this.#queue,
        id,
        error: reason,
        declinedSoFar: this.#declinedJobs,
      },
    );
  }
}
