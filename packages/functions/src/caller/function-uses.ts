import type { Catalog } from "@mosaik/discovery";
import { idleNameMs } from "@mosaik/discovery/internal";
import type { Timer, Watch } from "@mosaik/primitives";
import { afterIdle } from "@mosaik/transport/internal";
import type { FunctionsEnvironment } from "../config.ts";
import type { FunctionId } from "../define-function.ts";
import { handlerOffer } from "./known-handlers.ts";

/** What keeps a function in use. */
export interface FunctionUse {
  /** The number of pending calls and of waits for handlers. */
  holders: number;
  /** When the function was last used, in monotonic time. */
  usedAt: number;
}

/** The functions whose handlers this node follows. A function is released when it has been unused for the idle time. */
export class FunctionUses {
  readonly #environment: FunctionsEnvironment;
  readonly #released: (id: FunctionId) => void;
  readonly #uses = new Map<FunctionId, FunctionUse & { readonly idle: Timer }>();

  constructor(environment: FunctionsEnvironment, released: (id: FunctionId) => void) {
    this.#environment = environment;
    this.#released = released;
  }

  /** Notes that a function is used now. */
  touch(id: FunctionId): FunctionUse {
    const use = this.#uses.get(id) ?? this.#begin(id);
    use.usedAt = this.#environment.context.clock.monotonic();
    return use;
  }

  /** Keeps a function in use until the result is disposed of, which must happen only once. */
  hold(id: FunctionId): Disposable {
    this.touch(id).holders++;
    return { [Symbol.dispose]: () => void this.touch(id).holders-- };
  }

  /** The catalog for a condition on the handlers of a function. Checking or awaiting the condition counts as a use. */
  catalogFor(id: FunctionId): Watch<Catalog> {
    const { catalog } = this.#environment.discovery;
    const touch = () => this.touch(id);
    return {
      get value() {
        touch();
        return catalog.value;
      },
      subscribe: (listener, onClose) => {
        const resources = [catalog.subscribe(listener, onClose), this.hold(id)];
        return {
          [Symbol.dispose]() {
            for (const resource of resources.splice(0)) resource[Symbol.dispose]();
          },
        };
      },
      changes: (options) => catalog.changes(options),
    };
  }

  close(): void {
    for (const { idle } of this.#uses.values()) idle.cancel();
  }

  #begin(id: FunctionId): FunctionUse {
    const { clock } = this.#environment.context;
    const search = this.#environment.discovery.holdSearch(handlerOffer, id);
    const unusedMs = (): number => (use.holders > 0 ? 0 : clock.monotonic() - use.usedAt);
    const watched = () => [{ stalledMs: unusedMs() }];
    const idle = afterIdle(clock, { idleMs: idleNameMs, watched }, () => {
      this.#uses.delete(id);
      this.#released(id);
      search[Symbol.dispose]();
    });
    const use = { holders: 0, usedAt: 0, idle };
    this.#uses.set(id, use);
    return use;
  }
}
