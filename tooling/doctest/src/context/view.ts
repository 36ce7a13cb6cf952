// The examples of views start from the same names as those of histories.
export { context } from "./history.ts";
