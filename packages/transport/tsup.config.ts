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
  internal: "src/internal.ts",
  "internal-libp2p": "src/libp2p/internal.ts",
  "internal-libp2p-browser": "src/libp2p/internal-browser.ts",
  libp2p: "src/libp2p/index.ts",
  "libp2p-browser": "src/libp2p/browser.ts",
  browser: "src/libp2p/browser-identity.ts",
  webrtc: "src/libp2p/webrtc.ts",
  memory: "src/memory/index.ts",
};

export default defineConfig({
  ...library(entries),
  esbuildPlugins: [
    importLibraries,
    lightSources([
      [entries.index, entries.internal],
      [entries.libp2p, entries["internal-libp2p"]],
      [entries["libp2p-browser"], entries["internal-libp2p-browser"]],
    ]),
    listBundled,
  ],
  plugins: [lazyBuiltins],
  async onSuccess() {
    await buildTypes(entries);
    await bundleLibraries();
  },
});
