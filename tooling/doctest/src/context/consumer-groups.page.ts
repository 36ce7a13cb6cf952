export { context } from "./streams.ts";
