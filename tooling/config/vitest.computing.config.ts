import { defineConfig, mergeConfig } from "vitest/config";
import { longTests, ofProcesses } from "../scripts/test-kinds.ts";
import shared from "./vitest.shared.ts";

/**
 * All packages form one project, because each project has its own workers, which would compile the
 * same code again.
 */
const packages = mergeConfig(
  shared,
  defineConfig({
    test: {
      name: "packages",
      include: ["packages/*/{src,test}/**/*.test.ts"],
      exclude: [
        "packages/*/test/browser/**",
        ...ofProcesses.map((name) => `packages/${name}/**`),
        // `--exclude` on the command line has no effect on this project.
        ...longTests.map((file) => file.replaceAll("\\", "/")),
      ],
    },
  }),
);

/** The tests that only compute, most of them in virtual time. */
export default defineConfig({
  test: {
    projects: [packages, "apps/*", "tooling/*"],
    reporters: ["minimal", "./tooling/scripts/count-reporter.ts"],
  },
});
