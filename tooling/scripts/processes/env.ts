import { join } from "node:path";

/** The environment variables of the processes that tests start. */
export const processEnv: Readonly<Record<string, string>> = {
  // A short-lived process spends half of its time compiling.
  NODE_COMPILE_CACHE: join(
    import.meta.dirname,
    "..",
    "..",
    "..",
    "node_modules",
    ".cache",
    "node-compiled",
  ),
  // Nodes without seeds would find the nodes of other tests.
  MOSAIK_MDNS: "off",
  // Load the bundled packages, if `tooling/scripts/test.ts` has bundled them.
  ...(process.env["MOSAIK_BUNDLED"] && {
    NODE_OPTIONS: `--require=${JSON.stringify(join(import.meta.dirname, "use-bundle.cjs"))}`,
  }),
};
