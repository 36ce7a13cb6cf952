/**
 * What the other mosaik packages need from `@mosaik/functions`. Applications must not import these names. A
 * release that is not breaking must keep them working for the older packages that depend on this one.
 *
 * @module
 */

import type { ProblemDefinition } from "@mosaik/transport";
import { NoHandler } from "./caller/unserved-calls.ts";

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

/** The problems that this package reports, for `mosaik explain`. */
export function functionProblemKinds(): ProblemDefinition[] {
  return [NoHandler];
}
