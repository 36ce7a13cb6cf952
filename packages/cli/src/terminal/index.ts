/**
 * The terminal dashboard of `mosaik top` and the log format of the command line, for programs such as the demo
 * that run their own node.
 *
 * @module
 */

export { logLevels, stderrLog } from "../output/stderr-log.ts";
export { cell, type Line, type Style, type TextSpan } from "../output/text.ts";
export { wrapLine } from "../output/wrap.ts";
export {
  type DashboardEnd,
  type DashboardOptions,
  showDashboard,
} from "./dashboard.ts";
export { clockOf, verdictLine } from "./overview.ts";
export type { DashboardPage } from "./view.ts";
