import { defineConfig, mergeConfig } from "vitest/config";
import shared from "../config/vitest.shared.ts";

export default mergeConfig(
  shared,
  defineConfig({
    test: {
      name: "release-checks",
      include: ["**/*.test.ts"],
      // Under the condition "development", which Vitest sets, "@arethetypeswrong/core" leads to sources
      // that Node does not load.
      experimental: { viteModuleRunner: true },
      env: { NODE_OPTIONS: "" }, // what it starts runs what is installed
    },
  }),
);
