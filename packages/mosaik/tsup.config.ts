import { defineConfig } from "tsup";
import { library } from "../../tooling/config/tsup.shared.ts";

export default defineConfig({
  ...library({
    index: "src/index.ts",
    advanced: "src/advanced.ts",
    "for-adapters": "src/for-adapters.ts",
    internal: "src/internal.ts",
    node: "src/nodejs/index.ts",
    browser: "src/browser.ts",
    opentelemetry: "src/opentelemetry.ts",
    operations: "src/operations/index.ts",
    tdx: "src/tdx.ts",
    testing: "src/testing.ts",
    tickets: "src/tickets.ts",
    webrtc: "src/webrtc.ts",
    zones: "src/zones/index.ts",
  }),
  external: ["#platform"], // another module in browsers
});
