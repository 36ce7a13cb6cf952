import { mergeConfig } from "vitest/config";
import shared from "../../tooling/config/vitest.shared.ts";
import { execArgv } from "../../tooling/config/workers.ts";

/** Tests that drive pages in a real Chromium from Node: three files at a time, each worker with its own browser. */
export default mergeConfig(shared, {
  test: {
    name: "inspector",
    include: ["test/browser/**/*.test.ts"],
    testTimeout: 300_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 60_000 } },
    globalSetup: ["test/browser/global-setup.ts"],
    execArgv,
    maxWorkers: 3,
    sequence: { groupOrder: 2 }, // after the tests within pages
  },
});
