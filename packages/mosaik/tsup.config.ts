import { defineConfig } from "tsup";
import { library } from "../../tsup.shared.ts";

export default defineConfig({
  ...library({
    index: "src/index.ts",
    advanced: "src/advanced.ts",
    node: "src/node/index.ts",
    browser: "src/browser.ts",
    opentelemetry: "src/opentelemetry.ts",
    operations: "src/operations.ts",
    testing: "src/testing.ts",
    tickets: "src/tickets.ts",
    zones: "src/zones.ts",
  }),
  external: ["#platform"], // another module in browsers
});
