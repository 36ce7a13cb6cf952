import { defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    include: ["*.deploy.ts"],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    cache: false,
    reporters: ["verbose"],
    bail: 1, // the tests of a file are steps in the life of one deployment
    // These only stop tests that hang.
    testTimeout: 900_000,
    hookTimeout: 900_000,
    expect: { poll: { timeout: 300_000, interval: 1_000 } },
  },
});
