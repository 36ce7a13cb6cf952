export { context } from "./functions.ts";
