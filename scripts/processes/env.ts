import { join } from "node:path";

/** The environment variables of the processes that tests start. */
export const processEnv: Readonly<Record<string, string>> = {
  // compiling is half of a short life
  NODE_COMPILE_CACHE: join(
    import.meta.dirname,
    "..",
    "..",
    "node_modules",
    ".cache",
    "node-compiled",
  ),
  // nodes without seeds would find those of other tests
  MOSAIK_MDNS: "off",
  // the packages bundled, where `scripts/test.ts` has made a bundle
  ...(process.env["MOSAIK_BUNDLED"] && {
    NODE_OPTIONS: `--require=${JSON.stringify(join(import.meta.dirname, "use-bundle.cjs"))}`,
  }),
};
