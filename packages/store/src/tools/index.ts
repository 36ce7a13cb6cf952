/**
 * What the command line and the inspector need to work with stored data whose definitions they do not have. Everything
 * here goes through the ordinary client, with its grants and budgets. It can change in any release.
 *
 * @module
 */
export { OpaqueValue } from "../encoding/any-value.ts";
export {
  type NamedLog,
  type NamedQueue,
  type Opened,
  openByName,
  openLogByName,
  openQueueByName,
} from "./open.ts";
export { type ValueText, valueText } from "./text.ts";
