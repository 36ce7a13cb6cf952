import { defaultServerConditions } from "vite";
import { defineConfig } from "vitest/config";

/** Tests that drive pages in a real Chromium from Node: one file after the other. */
export default defineConfig({
  ssr: { resolve: { conditions: ["mosaik-source", ...defaultServerConditions] } },
  test: {
    name: "inspector",
    include: ["test/browser/**/*.test.ts"],
    testTimeout: 300_000,
    hookTimeout: 600_000,
    expect: { poll: { timeout: 60_000 } },
    fileParallelism: false,
    isolate: false, // they share a browser and a network
    sequence: { groupOrder: 1 }, // beside the tests within pages
  },
});
