import { defineConfig, mergeConfig } from "vitest/config";
import shared from "../../tooling/config/vitest.shared.ts";

export default mergeConfig(
  shared,
  defineConfig({ test: { name: "cli", include: ["src/**/*.test.ts", "test/**/*.test.ts"] } }),
);
