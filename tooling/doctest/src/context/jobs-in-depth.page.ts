export { context } from "./jobs.ts";
