import { detached } from "./detached.ts";

/** How many errors of a chain of causes are looked at. The chain may be a circle. */
const causesMax = 8;

/** A bundler may put several copies of this module into one process, and only one of them listens for rejections. */
const reasonsKey = Symbol.for("mosaik.ignoredRejections");
const watchesKey = Symbol.for("mosaik.watchedRejections");
// Only this module uses the keys.
const shared = globalThis as {
  [reasonsKey]?: WeakSet<object>;
  [watchesKey]?: WeakMap<object, { isUnhandled: boolean }>;
};

/** Tells whether a rejection has gone unhandled. */
export interface RejectionWatch {
  /** Node.js sets it before the turn of the event loop that follows the rejection. In a browser it stays false. */
  readonly isUnhandled: boolean;
}

/** What a platform does about unhandled rejections. */
interface RejectionHooks {
  filterRejections(): void;
  listenForOneTurn(): void;
}

/** A browser has none, because an unhandled rejection ends nothing there. */
let hooks: RejectionHooks | undefined;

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
  hooks?.filterRejections();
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
  return causesOf(error).some((link) => shared[reasonsKey]?.has(link));
}

/**
 * Like {@link ignoreRejectionsWith}, but also finds out whether a promise with this reason is left unhandled. Call it
 * in the same turn of the event loop in which the promise is rejected.
 *
 * @example
 * ```ts
 * import { watchRejection } from "@mosaik/primitives/internal";
 *
 * const watch = watchRejection(new Error("the handler has ended"));
 * console.log(watch.isUnhandled); // false
 * ```
 */
export function watchRejection(reason: object): RejectionWatch {
  const watch = { isUnhandled: false };
  shared[watchesKey] ??= new WeakMap();
  shared[watchesKey].set(reason, watch);
  ignoreRejectionsWith(reason);
  hooks?.listenForOneTurn();
  return watch;
}

/**
 * True if {@link watchRejection} covers an error, so that its owner answers for it.
 *
 * @example
 * ```ts
 * import { isWatchedRejection } from "@mosaik/primitives/internal";
 *
 * console.log(isWatchedRejection(new Error("a bug"))); // false
 * ```
 */
export function isWatchedRejection(error: unknown): boolean {
  return causesOf(error).some((link) => shared[watchesKey]?.has(link));
}

/** Tells the watches of a rejection that nobody has handled. Called by the adapter for Node. */
export function noteUnhandled(error: unknown): void {
  for (const link of causesOf(error)) {
    const watch = shared[watchesKey]?.get(link);
    if (watch !== undefined) watch.isUnhandled = true;
  }
}

/** An error and its causes. */
function causesOf(error: unknown): object[] {
  const chain: object[] = [];
  let link = error;
  while (chain.length < causesMax && typeof link === "object" && link !== null) {
    chain.push(link);
    link = "cause" in link ? link.cause : undefined;
  }
  return chain;
}

/** Makes this platform heed {@link isIgnoredRejection}, and report to the watches. Called by the adapter for Node. */
export function setRejectionHooks(platform: RejectionHooks): void {
  hooks = platform;
}
