// The root's `prepare` script, with which npm builds a git dependency. It also runs after `pnpm install` in a
// developer's clone, where it has nothing to do.
// It is JavaScript because it runs before the repository's own version of Node.js is installed.
import { execSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";

// npm's fetcher, pacote, sets this variable only for the `npm install` with which it prepares a git dependency.
// The commands below must not inherit it, because `pnpm install` runs this script again.
const { _PACOTE_NO_PREPARE_: gitDependencies, ...inherited } = process.env;

// The build changes the manifest, so it must spare a developer's clone. In npm's clone, pnpm has installed nothing yet.
if (gitDependencies && !existsSync("node_modules/.pnpm")) {
  const { packageManager } = JSON.parse(readFileSync("package.json", "utf8"));
  const env = {
    ...inherited,
    CI: "true", // pnpm cannot ask before it replaces the modules that npm has just installed.
    NODE_ENV: undefined, // The build needs the development dependencies, also for a production image.
    npm_config_force: undefined, // pacote passes `--force`, which would hide conflicts between packages.
  };
  for (const command of ["install --frozen-lockfile", "run prepack"]) {
    execSync(`npx -y ${packageManager} ${command}`, { env, stdio: "inherit" });
  }
}
