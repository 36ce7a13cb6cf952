import { globSync } from "node:fs";
import { join } from "node:path";

/** Projects of vitest whose tests start processes, or wait for real sockets. */
export const ofProcesses: readonly string[] = [
  "cli",
  "demo-cluster",
  "doctest",
  "examples",
  "mosaik",
  "site",
  "transport",
];

/** Long runs, which `pnpm test` leaves to `pnpm test:long`. */
export const longTests: readonly string[] = globSync(
  [
    // clusters of real processes that play a whole story
    "apps/demo-cluster/test/dashboard.test.ts",
    "examples/*.test.ts",
    "packages/cli/test/{backup,live,operations,recover,security-guide,split-brain}.test.ts",
    "packages/mosaik/test/{problems,reach}.test.ts",
    "packages/mosaik/test/disk/disk.test.ts",
    "packages/mosaik/test/quota/heap.test.ts",
    // large simulations, and searches through many faults
    "packages/cli/test/{faults,trials}.test.ts",
    "packages/operations/test/large-network.test.ts",
    "packages/keyspace/test/many-clients.test.ts",
    "packages/jobs/test/{processes,simulation}/*.test.ts",
    "packages/discovery/test/simulation/{admission,clocks,hostile,large,many-offers,scenarios}.test.ts",
    "packages/functions/test/simulation/at-most-once.test.ts",
    "packages/groups/test/{processes/soak,storage/crash-enumeration,verify/verify,zones}.test.ts",
    "packages/store/test/views/hostile.test.ts",
    "packages/streams/test/{tree,processes/tree}.test.ts",
    // an upgrade of real processes, the sizes of bundles, and the build of the site
    "tooling/bundle/bundle.test.ts",
    "tooling/release/upgrade/upgrade.test.ts",
    "tooling/site/site.test.ts",
  ],
  { cwd: join(import.meta.dirname, ".."), exclude: ["examples/hello-stream.test.ts"] },
);

/**
 * The long test that runs the packed packages in tsx, esbuild, Next.js, NestJS and jest. Its builds
 * take every processor, so it runs after the clusters of real processes and not beside them.
 */
export const loadingTest = "tooling/release/loading.test.ts";
