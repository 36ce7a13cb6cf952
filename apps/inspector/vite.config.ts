import { defaultClientConditions, defineConfig, type Plugin } from "vite";
import { recordBundled } from "../../tooling/config/bundled.ts";

/** Lists the third-party packages in the page, which is published inside `@mosaik/cli`. */
const listBundled: Plugin = {
  name: "list-bundled",
  writeBundle({ dir = "dist" }, bundle) {
    const chunks = Object.values(bundle).filter((part) => part.type === "chunk");
    recordBundled(
      dir,
      chunks.flatMap(({ moduleIds }) => moduleIds),
    );
  },
};

/** The page from the sources of the packages: one document, no inline script or style. */
export default defineConfig({
  root: import.meta.dirname,
  base: "./",
  resolve: { conditions: ["mosaik-source", ...defaultClientConditions] },
  plugins: [listBundled],
  build: {
    target: "es2024",
    assetsInlineLimit: 0,
    chunkSizeWarningLimit: 1_000,
  },
});
