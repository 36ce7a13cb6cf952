// Preloaded by the processes that tests start. It redirects imports of our packages to the output
// of `bundle.ts`.
const { readFileSync } = require("node:fs");
const { flushCompileCache, registerHooks } = require("node:module");

// Vitest's own processes import source files directly, and must not load a second copy from the
// bundle.
if (!/[\\/]vitest[\\/]/.test(process.argv[1])) {
  const entries = JSON.parse(readFileSync(process.env.MOSAIK_BUNDLED, "utf8"));
  registerHooks({
    resolve(specifier, context, next) {
      const found = next(specifier, context);
      const url = entries[found.url];
      return url === undefined ? found : { url, format: "module", shortCircuit: true };
    },
  });
  // Node saves compiled code when a process exits, but most of these processes are killed.
  for (const delayMs of [100, 1_000, 4_000]) setTimeout(flushCompileCache, delayMs).unref();
}
