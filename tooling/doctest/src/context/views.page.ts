export { context } from "./store.ts";
