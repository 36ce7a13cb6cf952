import { AsyncLocalStorage, createHook } from "node:async_hooks";
import timers from "node:timers";
import { detached } from "@mosaik/primitives/internal";

// Fake timers that were installed before this module was loaded keep the originals on their clock.
const fakeClock = Reflect.get(timers.setInterval, "clock");
const realSetInterval: typeof timers.setInterval = fakeClock?._setInterval ?? timers.setInterval;
const realClearInterval: typeof timers.clearInterval =
  fakeClock?._clearInterval ?? timers.clearInterval;

/** Calls a function at a real interval, even under fake timers, until the result is called. */
export function everyRealMs(ms: number, run: () => void): () => void {
  const timer = detached(() => realSetInterval(run, ms));
  return () => realClearInterval(timer);
}

/** Tells the author of a test something that the log of a node must not hide. */
export function tellAuthor(text: string): void {
  console.warn(`mosaik/testing: ${text}`);
}

/** The asynchronous resources that never outlast a turn of the event loop by themselves. */
const inertResources: readonly string[] = ["PROMISE", "Microtask", "TickObject"];

/** What a callback of the application does outside the simulation. */
export class RealWork {
  /** Whether it has started anything asynchronous since this was last reset. */
  hasProgressed = false;
  /** Whether it has started anything but promises, such as a read of a file. */
  hasLeftSimulation = false;
  #timers: (NodeJS.Timeout & { readonly _destroyed?: boolean })[] = [];
  readonly #onLeave: (() => void) | undefined;

  /** `onLeave` is called when the work first leaves the simulation. It must start nothing asynchronous. */
  constructor(onLeave?: () => void) {
    this.#onLeave = onLeave;
  }

  /** Whether it waits for a real timer. A timer that is not referenced is a timeout rather than work. */
  get hasTimer(): boolean {
    this.#timers = this.#timers.filter((timer) => timer._destroyed === false);
    return this.#timers.some((timer) => timer.hasRef());
  }

  started(type: string, resource: object): void {
    this.hasProgressed = true;
    if (type === "Timeout") this.#timers.push(resource as NodeJS.Timeout);
    if (this.hasLeftSimulation || inertResources.includes(type)) return;
    this.hasLeftSimulation = true;
    this.#onLeave?.();
  }
}

/** Knows which callback is running, across its `await`s, and notes the real work that it starts. */
export class RealWorkWatch<Callback extends { readonly work: RealWork | undefined }> {
  readonly #current = new AsyncLocalStorage<Callback>();
  readonly #hook = createHook({
    init: (_id, type, _trigger, resource) => this.current?.work?.started(type, resource),
  });

  get current(): Callback | undefined {
    return this.#current.getStore();
  }

  run<Value>(callback: Callback, run: () => Value): Value {
    this.#hook.enable();
    return this.#current.run(callback, run);
  }

  /** Stops watching until the next callback, since the hook slows down every promise. */
  rest(): void {
    this.#hook.disable();
  }

  close(): void {
    this.rest();
    this.#current.disable();
  }
}
