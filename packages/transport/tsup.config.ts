import { defineConfig } from "tsup";
import {
  buildTypes,
  lazyBuiltins,
  library,
  lightSources,
  listBundled,
} from "../../tooling/config/tsup.shared.ts";
import { bundleLibraries, importLibraries } from "./tsup.libraries.ts";

const entries = {
  index: "src/index.ts",
  advanced: "src/advanced.ts",
  libp2p: "src/libp2p/index.ts",
  "libp2p-browser": "src/libp2p/browser.ts",
  browser: "src/libp2p/browser-identity.ts",
  webrtc: "src/libp2p/webrtc.ts",
  memory: "src/memory/index.ts",
};

export default defineConfig({
  ...library(entries),
  esbuildPlugins: [importLibraries, lightSources([[entries.index, entries.advanced]]), listBundled],
  plugins: [lazyBuiltins],
  async onSuccess() {
    await buildTypes(entries);
    await bundleLibraries();
  },
});
