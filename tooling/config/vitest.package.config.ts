import { join } from "node:path";
import { mergeConfig } from "vitest/config";
import shared from "./vitest.shared.ts";

/**
 * What the `test` script of a package or an app runs: the unit tests in the current folder, including the slow ones. It
 * fails if there are none.
 */
export default mergeConfig(shared, {
  root: process.cwd(),
  test: {
    exclude: ["**/*.{smoke,integration,nightly}.test.ts", "test/browser/**", "dist/**"],
    setupFiles: [join(import.meta.dirname, "..", "scripts", "guard.ts")],
  },
});
