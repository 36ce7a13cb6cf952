export { context } from "./groups.ts";
