import { defineConfig } from "tsup";
import { lazyBuiltins, library, versionGuard } from "../../tooling/config/tsup.shared.ts";

const entries = {
  index: "src/index.ts",
  internal: "src/internal.ts",
  "internal-node": "src/storage/node/internal.ts",
  system: "src/system/node.ts",
  runtime: "src/runtime.ts",
  "loaded-versions": "src/loaded-versions.ts",
  "system-browser": "src/system/browser.ts",
  storage: "src/storage/index.ts",
  "storage-memory": "src/storage/memory/index.ts",
  "storage-node": "src/storage/node/index.ts",
};

/** Libraries that are published inside this package, because users could not depend on them. */
const builtIn = [
  // It exports only for `import`, and tsx turns our imports into `require` in a CommonJS project.
  "cborg",
];

export default defineConfig({
  ...library(entries, [
    [entries.index, entries.internal],
    [entries["storage-node"], entries["internal-node"]],
  ]),
  plugins: [lazyBuiltins, versionGuard],
  noExternal: builtIn,
});
