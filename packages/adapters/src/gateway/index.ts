/**
 * An HTTP gateway that lets programs in any language call functions, add jobs, read and write maps
 * and event logs, and follow streams, with JSON and a bearer token.
 *
 * {@link createGateway} returns a fetch handler for your own server. The command `mosaik gateway`
 * runs the same gateway as a standalone process.
 *
 * @module
 */
export type { Exposed } from "./exposed.ts";
export { createGateway, type Gateway, type GatewayOptions } from "./gateway.ts";
export type { GatewayNode } from "./route.ts";
