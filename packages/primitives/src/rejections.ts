/** A way to keep the rejections with one reason from ending the process. */
export type IgnoreRejections = (reason: object) => void;

/** In a browser, an unhandled rejection ends nothing. */
let ignore: IgnoreRejections = () => {};

/**
 * Keeps promises that are rejected with this very reason from ending the process if nobody handles them. Use it when
 * you interrupt the code of an application on purpose, because that code may have promises that it does not await yet.
 * All other rejections are treated as before, and a listener of the application for `unhandledRejection` sees them all.
 *
 * @example
 * ```ts
 * import { ignoreRejectionsWith } from "@mosaik/primitives/internal";
 *
 * const reason = new Error("the worker is closing");
 * ignoreRejectionsWith(reason);
 * new AbortController().abort(reason);
 * ```
 */
export function ignoreRejectionsWith(reason: unknown): void {
  if (typeof reason === "object" && reason !== null) ignore(reason);
}

/** Sets how {@link ignoreRejectionsWith} works on this platform. Called by the adapter for Node. */
export function setIgnoreRejections(platform: IgnoreRejections): void {
  ignore = platform;
}
