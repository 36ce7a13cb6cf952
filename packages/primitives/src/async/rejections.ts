import { detached } from "./detached.ts";

/** How many errors of a chain of causes are looked at. The chain may be a circle. */
const causesMax = 8;

/** A bundler may put several copies of this module into one process, and only one of them listens for rejections. */
const reasonsKey = Symbol.for("mosaik.ignoredRejections");
const shared = globalThis as { [reasonsKey]?: WeakSet<object> }; // only this module uses the key

/** In a browser, an unhandled rejection ends nothing. */
let filterRejections = (): void => {};

/**
 * Aborts a signal that the application has been given. Its code may have passed the signal to calls that it does not
 * await yet, and their rejections do not end the process. The signal's listeners run outside the caller's async context.
 *
 * @param reason - An error of our own. An error of the application would be ignored wherever else it is thrown.
 * @example
 * ```ts
 * import { interrupt } from "@mosaik/primitives/internal";
 *
 * interrupt(new AbortController(), new Error("the worker is closing"));
 * ```
 */
export function interrupt(controller: AbortController, reason: unknown): void {
  if (controller.signal.aborted) return;
  ignoreRejectionsWith(reason);
  detached(() => controller.abort(reason));
}

/**
 * Keeps promises that are rejected with this very reason, or with an error that it has caused, from ending the process
 * if nobody handles them. Use it when you stop the code of an application by other means than {@link interrupt}.
 * All other rejections are treated as before, and a listener of the application for `unhandledRejection` sees them all.
 *
 * @example
 * ```ts
 * import { ignoreRejectionsWith } from "@mosaik/primitives/internal";
 *
 * ignoreRejectionsWith(new Error("the worker is closing"));
 * ```
 */
export function ignoreRejectionsWith(reason: unknown): void {
  if (typeof reason !== "object" || reason === null) return;
  shared[reasonsKey] ??= new WeakSet();
  shared[reasonsKey].add(reason);
  filterRejections();
}

/**
 * True if {@link ignoreRejectionsWith} covers an error. Causes count, because the functions of Node.js wrap the reason of
 * a signal in an `AbortError`.
 *
 * @example
 * ```ts
 * import { isIgnoredRejection } from "@mosaik/primitives/internal";
 *
 * console.log(isIgnoredRejection(new Error("a bug"))); // false
 * ```
 */
export function isIgnoredRejection(error: unknown): boolean {
  let link = error;
  for (let depth = 0; depth < causesMax && typeof link === "object" && link !== null; depth++) {
    if (shared[reasonsKey]?.has(link)) return true;
    link = "cause" in link ? link.cause : undefined;
  }
  return false;
}

/** Sets the function that makes this platform heed {@link isIgnoredRejection}. Called by the adapter for Node. */
export function setRejectionFilter(install: () => void): void {
  filterRejections = install;
}
