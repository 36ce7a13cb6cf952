export { clockOf, overviewLines, problemLines, verdictLine } from "./overview.ts";
export { openScreen, type Screen } from "./screen.ts";
export { logLevels, stderrLog } from "./stderr-log.ts";
export { cell, type Line, paint, type Style, type TextSpan, widthOf, wrap } from "./text.ts";
