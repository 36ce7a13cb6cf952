export { context } from "./view.ts";
