import { existsSync } from "node:fs";
import { cp } from "node:fs/promises";
import { defineConfig } from "tsup";
import { buildTypes, listBundled, versionGuard } from "../../tooling/config/tsup.shared.ts";

/** The inspector's page, built before this package: it is served from here. */
const page = new URL("../../apps/inspector/dist", import.meta.url);

/** The only modules that can be imported. The demo draws its dashboard and serves the inspector with them. */
const modules = { inspector: "src/inspector/index.ts", terminal: "src/terminal/index.ts" };

export default defineConfig({
  entry: { bin: "src/bin.ts", ...modules },
  format: ["esm"],
  target: "es2024",
  platform: "node",
  sourcemap: true,
  clean: true,
  splitting: true,
  treeshake: false,
  plugins: [versionGuard],
  esbuildPlugins: [listBundled],
  esbuildOptions(options) {
    // Stack traces need only the positions, and users do not step through a command as they do through a library.
    options.sourcesContent = false;
  },
  async onSuccess() {
    await buildTypes(modules);
    if (!existsSync(page))
      return console.warn("built without the inspector: 'mosaik inspect' will fail");
    await cp(page, new URL("dist/inspector", import.meta.url), { recursive: true });
  },
});
