/** A way to run a function in an empty asynchronous context. */
export type Detach = <Value>(run: () => Value) => Value;

/** Browsers have no asynchronous context, so there is nothing to leave. */
let detach: Detach = (run) => run();

/**
 * Runs a function at once, outside the current asynchronous context: in it, and in the promises, timers and
 * sockets that it creates, every `AsyncLocalStorage` is empty. What the function stores with `enterWith()`
 * reaches neither its caller nor the next function. Returns what the function returns, and throws what it
 * throws.
 *
 * A node does the work of many requests together, so a service of your own should call the callbacks of its
 * users through this function. It takes effect once `@mosaik/primitives/system` is loaded, as it is in every
 * program that has a node. In browsers it only calls the function.
 *
 * @example
 * ```ts
 * import { AsyncLocalStorage } from "node:async_hooks";
 * import { detached } from "@mosaik/primitives/internal";
 * import { systemClock } from "@mosaik/primitives/system";
 *
 * const tenant = new AsyncLocalStorage<string>();
 * const onFlush = (at: number) => ({ at, tenant: tenant.getStore() });
 * const seen = tenant.run("red", () => detached(() => onFlush(systemClock.now())));
 * console.log(seen.tenant); // undefined
 * ```
 */
export function detached<Value>(run: () => Value): Value {
  return detach(run);
}

/**
 * Sets how {@link detached} works on this platform. Called by the adapter for Node, so that no other module
 * imports `node:async_hooks`.
 */
export function setDetach(platform: Detach): void {
  detach = platform;
}
