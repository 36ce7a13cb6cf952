import { defineConfig, mergeConfig } from "vitest/config";
import shared from "../config/vitest.shared.ts";

export default mergeConfig(
  shared,
  defineConfig({
    test: {
      name: "bundle",
      include: ["**/*.test.ts"],
      env: { NODE_ENV: "production" }, // as pages are built: libraries have larger parts for development
    },
  }),
);
