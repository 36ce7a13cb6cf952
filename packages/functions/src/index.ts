/**
 * Typed remote procedure calls (RPC) between nodes, with load balancing, deadlines, cancellation
 * and streaming.
 *
 * Describe a function with {@link defineFunction}, serve it on any number of nodes with
 * {@link Functions.serve}, and call it from any node with {@link Functions.call}. A call runs at
 * most once unless the function is declared `idempotent`, and its error says whether it ran.
 *
 * @module
 */

export type { CallFunction, CallOptions, PeerResult } from "./caller/caller.ts";
export type { FunctionsOptions, FunctionsTuning } from "./config.ts";
export {
  type DeclaredErrors,
  defineFunction,
  type FunctionDefinition,
  type FunctionOptions,
  type FunctionPolicy,
} from "./define-function.ts";
export { DeclaredError, type ErrorData } from "./errors.ts";
export { type FunctionConditions, type Functions, functions } from "./functions.ts";
export type { CallContext } from "./handler/running-call.ts";
export type { FunctionHandler, ServedFunction, ServeOptions } from "./handler/served-function.ts";
export { type ItemsSchema, itemsOf } from "./items.ts";
