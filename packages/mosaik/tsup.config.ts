import { defineConfig } from "tsup";
import { library } from "../../tsup.shared.ts";

export default defineConfig({
  ...library({
    index: "src/index.ts",
    node: "src/node/index.ts",
    browser: "src/browser.ts",
    operations: "src/operations.ts",
    tickets: "src/tickets.ts",
    tdx: "src/tdx.ts",
    zones: "src/zones.ts",
  }),
  external: ["mosaik/node"], // another module in browsers
});
