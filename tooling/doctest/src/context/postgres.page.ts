export { context } from "./postgres.ts";
