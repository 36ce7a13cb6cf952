/**
 * The inspector for a node that your program runs. {@link createInspector} returns a handler that
 * your server mounts behind its own login. {@link serveInspector} serves the page on this machine
 * under a secret URL, as `mosaik inspect` does.
 *
 * @module
 */
export type { InspectorUser } from "./handler.ts";
export { createInspector, type Inspector, type InspectorOptions } from "./inspector.ts";
export { type InspectorServer, type ServeInspectorOptions, serveInspector } from "./serve.ts";
