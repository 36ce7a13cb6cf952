import { join } from "node:path";
import { defaultClientConditions, defaultServerConditions } from "vite";
import { configDefaults, defineConfig } from "vitest/config";
import { processEnv } from "../scripts/processes/env.ts";

/** Set for a run with all seeds and cases of every test. */
const { MOSAIK_COMPLETE } = process.env;

/** The settings that all tests share. Packages are tested from their sources. */
export default defineConfig({
  resolve: { conditions: ["mosaik-source", ...defaultClientConditions] },
  test: {
    maxWorkers: "100%", // of the processors: the default leaves one out
    isolate: false, // files share a worker's modules: no test may rest on which ran before it
    // Node loads the sources itself. With Vite, each project would transform them again, and calls
    // between modules would be slower. The Node loader is only needed for module mocks, which we do
    // not use.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    env: processEnv,
    tags: [
      { name: "slow", description: "Left to `pnpm test:slow`, since it computes for long." },
      {
        name: "nightly",
        description: "Runs with MOSAIK_COMPLETE=1, since it is not the last test of any promise.",
        skip: !MOSAIK_COMPLETE,
      },
    ],
    // These only stop tests that hang. A slow test is not a failure, since machines differ and are busy.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 30_000 } },
    exclude: [
      ...configDefaults.exclude,
      "**/generated/**", // written by a test that was stopped
    ],
    setupFiles: ["free-every-size.ts", "properties.ts"].map((name) =>
      join(import.meta.dirname, "..", "scripts", name),
    ),
    provide: {
      casesMax: MOSAIK_COMPLETE ? 1_000 : 2,
      seedsMax: MOSAIK_COMPLETE ? 1_000 : 1,
      fuzzCases: Number(process.env["FUZZ_CASES"] ?? (MOSAIK_COMPLETE ? 5_000 : 1_000)),
      fuzzSeed: Number(process.env["FUZZ_SEED"] ?? 1),
    },
  },
  ssr: { resolve: { conditions: ["mosaik-source", ...defaultServerConditions] } },
});
