import { globSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "..", "..");

/** The Vitest projects whose tests start processes or wait for real sockets. */
export const ofProcesses: readonly string[] = [
  "cli",
  "demo-cluster",
  "examples",
  "mosaik",
  "site",
  "transport",
];

/** Long runs, which `pnpm test` leaves to `pnpm test:long`. */
export const longTests: readonly string[] = globSync(
  [
    // clusters of real processes that play a whole story
    "apps/demo-cluster/test/{dashboard,story}.test.ts",
    "examples/*.test.ts",
    "packages/adapters/src/stores/test/processes.test.ts",
    "packages/cli/test/{acting,backup,doctor,listening,live,operations,recover,security-guide,split-brain,template-tests}.test.ts",
    "packages/adapters/src/socket.io/test/processes.test.ts",
    "packages/adapters/src/gateway/test/clients.test.ts",
    "packages/groups/test/{processes/disk-full,storage/kill}.test.ts",
    "packages/mosaik/test/{presence-processes,problems,reach}.test.ts",
    "packages/mosaik/test/disk/disk.test.ts",
    "packages/mosaik/test/opentelemetry/{alerts,processes}.test.ts",
    "packages/mosaik/test/lifecycle/signals.test.ts",
    "packages/mosaik/test/quota/heap.test.ts",
    // large simulations, and searches through many faults
    "packages/cli/test/{faults,trials}.test.ts",
    "packages/mosaik/src/operations/test/large-network.test.ts",
    "packages/store/src/client/test/many-clients.test.ts",
    "packages/store/src/jobs/worker/test/processes.test.ts",
    "packages/store/src/jobs/*/simulation/*.test.ts",
    "packages/discovery/test/simulation/{admission,clocks,hostile,large,many-offers,scale,scenarios}.test.ts",
    "packages/functions/test/simulation/{at-most-once,clean-handlers}.test.ts",
    "packages/groups/test/{processes/soak,storage/crash-enumeration,verify/verify,zones}.test.ts",
    "packages/groups/test/{sim/shrinking,storage/crash-group}.test.ts",
    "packages/streams/src/topics/simulation/*.test.ts",
    "packages/streams/test/simulation/no-silent-loss.test.ts",
    // every example of the documentation, whose types `pnpm test` checks
    "tooling/doctest/run.test.ts",
    // checks by outside tools
    "tooling/release/backend/manifests.test.ts",
    // an upgrade of real processes, the sizes of bundles, and the build of the site
    "tooling/bundle/bundle.test.ts",
    "tooling/release/upgrade/upgrade.test.ts",
    "tooling/site/site.test.ts",
  ],
  { cwd: root, exclude: ["examples/quickstart.test.ts"] },
);

/**
 * The long tests that build, pack, publish and install the packages.
 *
 * Their builds use every processor, so they run after the clusters of real processes. They also run
 * one at a time, because several of them write to the same `dist` folders and can reuse each
 * other's build.
 */
export const releaseTests: readonly string[] = [
  "tooling/release/release.test.ts",
  "tooling/release/rehearsal.test.ts",
  "tooling/release/loading.test.ts",
  "tooling/release/backend/project.test.ts",
];

/** The long tests in a browser: they wait until connections time out, or go through all of the inspector. */
export const longBrowserTests: readonly string[] = globSync(
  [
    "apps/inspector/test/browser/{any-cluster,away,labels,large,network,playground,tour,workflow}.test.ts",
    "packages/mosaik/test/browser/{away,pages}.test.ts",
    "packages/transport/test/browser/conformance-webrtc.test.ts",
  ],
  { cwd: root },
);
