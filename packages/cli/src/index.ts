export type { Environment as Host } from "./environment.ts";
export { run } from "./program.ts";
