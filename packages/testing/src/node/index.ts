/**
 * Helpers for tests that start real processes. {@link createProcessReaper} makes sure that no child
 * process outlives the test, and {@link freePort} finds a port to listen on. This entry point needs
 * Node.js.
 *
 * @module
 */
export { freePort } from "./free-port.ts";
export { createProcessReaper, type ProcessReaper } from "./process-reaper.ts";
export { type LineConditions, type SlowProxy, startSlowProxy } from "./slow-proxy.ts";
