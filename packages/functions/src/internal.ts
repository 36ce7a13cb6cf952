/**
 * What the other mosaik packages need from `@mosaik/functions`. These names can change in any release, so
 * applications must not import them.
 *
 * @module
 */

export type { HandlerRefusal } from "./caller/known-handlers.ts";
export {
  type AnyFunction,
  type FunctionId,
  type FunctionIdentity,
  functionId,
} from "./define-function.ts";
export {
  type CalledFunctionInfo,
  FunctionsSection,
  functionMetrics,
  isFailure,
  type ServedFunctionInfo,
} from "./diagnostics.ts";
export type { CallRefusal } from "./frames.ts";
export { itemSchemaOf } from "./items.ts";
