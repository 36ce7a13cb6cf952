import { mergeConfig } from "vitest/config";
import shared from "../../tooling/config/vitest.shared.ts";

/** Tests that drive pages in a real Chromium from Node: one file after the other, with one browser. */
export default mergeConfig(shared, {
  test: {
    name: "inspector",
    include: ["test/browser/**/*.test.ts"],
    testTimeout: 300_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 60_000 } },
    maxWorkers: 1,
    sequence: { groupOrder: 1 }, // beside the tests within pages
  },
});
