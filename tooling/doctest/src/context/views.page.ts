export { context } from "./history.ts";
