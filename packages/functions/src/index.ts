export type { CallFunction, CallOptions, PeerResult } from "./caller/caller.ts";
export type { HandlerRefusal } from "./caller/known-handlers.ts";
export type { FunctionsOptions, FunctionsTuning } from "./config.ts";
export type { FunctionPolicy } from "./define-function.ts";
export {
  type AnyFunction,
  type DeclaredErrors,
  defineFunction,
  type FunctionDefinition,
  type FunctionId,
  type FunctionIdentity,
} from "./define-function.ts";
export {
  type CalledFunctionInfo,
  FunctionsSection,
  functionMetrics,
  isFailure,
  type ServedFunctionInfo,
} from "./diagnostics.ts";
export { DeclaredError, type ErrorData } from "./errors.ts";
export type { CallRefusal } from "./frames.ts";
export { type FunctionConditions, type Functions, functions } from "./functions.ts";
export type { CallContext } from "./handler/running-call.ts";
export type { Handler, ServedFunction, ServeOptions } from "./handler/served-function.ts";
export { type ItemsSchema, itemSchemaOf, itemsOf } from "./items.ts";
