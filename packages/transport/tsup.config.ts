import { defineConfig } from "tsup";
import { lazyBuiltins, library, versionGuard } from "../../tooling/config/tsup.shared.ts";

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
  ...library(entries, [
    [entries.index, entries.internal],
    [entries.libp2p, entries["internal-libp2p"]],
    [entries["libp2p-browser"], entries["internal-libp2p-browser"]],
  ]),
  plugins: [lazyBuiltins, versionGuard],
});
