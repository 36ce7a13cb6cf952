/**
 * The terminal dashboard of `mosaik top` and the log format of the command line, for programs such as the demo
 * that run their own node.
 *
 * @module
 */
export {
  type DashboardEnd,
  type DashboardOptions,
  showDashboard,
} from "../commands/top/dashboard.ts";
export type { DashboardPage } from "../commands/top/view.ts";
export { clockOf, verdictLine } from "./overview.ts";
export { logLevels, stderrLog } from "./stderr-log.ts";
export { cell, type Line, type Style, type TextSpan } from "./text.ts";
