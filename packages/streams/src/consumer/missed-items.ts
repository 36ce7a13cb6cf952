import type { Timer } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { missedLogIntervalMs } from "../config.ts";
import { LossWatch } from "../losses/loss-watch.ts";
import { ItemsMissed } from "../problems.ts";

const message = "data loss: a consumer has missed items, and reads no gaps";

/** Reports the lost items that a node's consumers have passed over without seeing their gaps. */
export class MissedItems implements Disposable {
  readonly #context: ServiceContext;
  /** By the name of the stream. The problem outlasts its consumer. */
  readonly #watches = new Map<string, LossWatch>();
  /** The items that have not been logged yet, by the name of the stream. */
  readonly #unlogged = new Map<string, number>();
  /** Runs while it is too early for another log line. */
  #pause: Timer | undefined;
  #isDisposed = false;

  constructor(context: ServiceContext) {
    this.#context = context;
  }

  record(stream: string, items: number): void {
    this.#unlogged.set(stream, (this.#unlogged.get(stream) ?? 0) + items);
    // A consumer can still be read after its node has closed.
    if (this.#isDisposed) return this.#log();
    (this.#watches.get(stream) ?? this.#watch(stream)).record();
    if (this.#pause === undefined) this.#logAndPause();
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#pause?.cancel();
    for (const watch of this.#watches.values()) watch[Symbol.dispose]();
    this.#log();
  }

  #logAndPause(): void {
    this.#pause = this.#context.clock.after(missedLogIntervalMs, () => {
      this.#pause = undefined;
      if (this.#unlogged.size > 0) this.#logAndPause();
    });
    this.#log();
  }

  #log(): void {
    for (const [stream, items] of this.#unlogged) {
      this.#unlogged.delete(stream);
      this.#context.log.child(stream).warn(`${message}: ${ItemsMissed.remedy}`, { items });
    }
  }

  #watch(stream: string): LossWatch {
    for (const [name, { isReporting }] of this.#watches) {
      if (!isReporting) this.#watches.delete(name);
    }
    const watch = new LossWatch(this.#context, ItemsMissed, { stream }, message);
    this.#watches.set(stream, watch);
    return watch;
  }
}
