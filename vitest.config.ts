import { globSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename, join, sep } from "node:path";
import { defineConfig, mergeConfig, type TestUserConfig } from "vitest/config";
import shared from "./tooling/config/vitest.shared.ts";
import { execArgv, unitWorkers } from "./tooling/config/workers.ts";
import { LongestFirst } from "./tooling/scripts/longest-first.ts";

// The name of a test file says when it runs. tooling/scripts/README.md explains the tiers.
const named = (suffix: string): string => `{apps,bench,examples,packages,tooling}/**/*${suffix}`;
const smoke = named(".smoke.test.ts");
const integration = named(".integration.test.ts");
const nightly = named(".nightly.test.ts");
/** The frozen sets are opened with the sources, and need no packed packages. */
const release = "tooling/release/{,!(frozen)/**/}*.integration.test.ts";
/** These look at what a whole process shares, such as its default log or its memory, or they start whole programs. */
const isolated = [
  "{apps,examples,tooling}/**/*.integration.test.ts",
  "packages/cli/src/inspector/serve.integration.test.ts",
  "packages/mosaik/test/host.integration.test.ts",
  "packages/mosaik/test/lifecycle/{logs,shared-node}.integration.test.ts",
  "packages/transport/test/**/{flood,hostile,libp2p,log,network}.integration.test.ts",
];
/** These need a whole processor each. */
const demanding = [
  // The demo keeps a dozen processes busy, which would starve the other tests.
  "apps/demo-cluster/test/*.integration.test.ts",
  // It expects that no node is ever slow, and three of them run in its own process.
  "packages/cli/test/story/story.integration.test.ts",
];
/** The other integration tests wait for leases and elections for half of their time, so two share a processor. */
const overlapping = {
  execArgv,
  maxWorkers: 2 * availableParallelism(), // Vitest 5.1 would cut "200%" down to "100%"
  sequence: { groupOrder: 1 },
};

/** The tests that drive or run in Chromium have `tooling/config/vitest.browser.config.ts`. */
const browser = "**/test/browser/**";
/** The tests of a template belong to the projects that are made from it. */
const templates = "tooling/templates/**";

/** The files that are tagged "slow" as a whole. Vitest would load them, with their databases, only to skip their tests. */
function slowFiles(): string[] {
  const root = import.meta.dirname;
  const exclude = (path: string): boolean => basename(path) === "node_modules";
  return globSync(named(".test.ts"), { cwd: root, exclude })
    .filter((file) => readFileSync(join(root, file), "utf8").includes("/** @module-tag slow */"))
    .map((file) => file.replaceAll(sep, "/"));
}

const otherTier = process.argv.includes("--tags-filter=!slow") ? slowFiles() : [];

const project = (test: TestUserConfig) =>
  mergeConfig(shared, {
    test: { ...test, exclude: [browser, templates, ...(test.exclude ?? [])] },
  });

export default defineConfig({
  test: {
    projects: [
      project({
        name: "unit",
        include: [named(".test.ts")],
        exclude: [smoke, integration, nightly, ...otherTier],
        setupFiles: ["tooling/scripts/guard.ts"],
        ...unitWorkers,
      }),
      project({ name: "smoke", include: [smoke] }),
      // The files share their processes, because a new process takes seconds to load and optimise our sources.
      project({
        name: "integration-shared",
        include: [integration],
        exclude: [...isolated, ...demanding],
        setupFiles: ["packages/transport/test/reset-log.ts"],
        ...overlapping,
      }),
      project({
        name: "integration-isolated",
        isolate: true,
        include: isolated,
        exclude: [release, ...demanding],
        ...overlapping,
      }),
      project({
        name: "integration-demanding",
        isolate: true,
        include: demanding,
        execArgv,
        sequence: { groupOrder: 2 },
      }),
      // These install the packed packages, as users do.
      project({
        name: "release",
        include: [release],
        globalSetup: ["tooling/release/src/global-setup.ts"],
        isolate: true,
        sequence: { groupOrder: 3 },
        // Under the condition "development", which Vitest sets, "@arethetypeswrong/core" 0.18.5 leads to
        // TypeScript sources, which Node does not load from node_modules.
        experimental: { viteModuleRunner: true },
        env: { NODE_OPTIONS: "" }, // the processes load the installed packages, not our bundle
      }),
      project({ name: "nightly", include: [nightly], env: { NODE_OPTIONS: "" } }),
    ],
    sequence: { sequencer: LongestFirst },
    coverage: { provider: "v8", include: ["packages/*/src/**"] },
    reporters: ["minimal", "./tooling/scripts/count-reporter.ts"],
  },
});
