import type { PeerId } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { LossWatch } from "../loss-watch.ts";
import { ItemsMissed } from "../problems.ts";

/** Reports the lost items that a node's consumers have passed over without seeing their gaps. */
export class MissedItems implements Disposable {
  readonly #context: ServiceContext;
  /** By the name of the stream. The problem outlasts its consumer. */
  readonly #watches = new Map<string, LossWatch>();
  #isDisposed = false;

  constructor(context: ServiceContext) {
    this.#context = context;
  }

  /** Logs the count. That needs no rate limit, because each such loss comes with the end of a subscription. */
  record(stream: string, producer: PeerId, items: number): void {
    const message = `data loss: a consumer has missed items, and reads no gaps: ${ItemsMissed.remedy}`;
    this.#context.log.child(stream).warn(message, { producer, items });
    // A consumer can still be read after its node has closed.
    if (!this.#isDisposed) (this.#watches.get(stream) ?? this.#watch(stream)).record();
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    for (const watch of this.#watches.values()) watch[Symbol.dispose]();
  }

  #watch(stream: string): LossWatch {
    for (const [name, { isReporting }] of this.#watches) {
      if (!isReporting) this.#watches.delete(name);
    }
    const message = "data loss: a consumer has missed items, and reads no gaps";
    const watch = new LossWatch(this.#context, (problems) =>
      problems.set(ItemsMissed, { stream }, message),
    );
    this.#watches.set(stream, watch);
    return watch;
  }
}
