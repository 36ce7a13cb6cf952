import { join } from "node:path";

const modules = join(import.meta.dirname, "..", "..", "node_modules");

/**
 * The programs of our tools, to be run with `process.execPath`. On Windows, the commands in `node_modules/.bin` need
 * a shell, which would split an argument at its spaces.
 */
export const tools: Readonly<Record<"biome" | "knip" | "tsc" | "turbo" | "vitest", string>> = {
  biome: join(modules, "@biomejs/biome/bin/biome"),
  knip: join(modules, "knip/bin/knip.js"),
  tsc: join(modules, "typescript7/bin/tsc"),
  turbo: join(modules, "turbo/bin/turbo"),
  vitest: join(modules, "vitest/vitest.mjs"),
};

/** The `NODE_PATH` that those commands would set. The bundle of the tests finds native addons through it. */
export const nodePath: string = join(modules, ".pnpm", "node_modules");
