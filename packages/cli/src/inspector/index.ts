/**
 * Serves the inspector through a node that your program runs, as `mosaik inspect` does with its own node.
 *
 * @module
 */
export { type InspectorServer, type ServeInspectorOptions, serveInspector } from "./serve.ts";
