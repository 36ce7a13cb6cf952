// `pnpm deploy-test [PLATFORM…] [--no-build]` runs the deployment files of the backend template on the real platforms.
// It downloads and builds first, because the tests run in a box without a route out. README.md lists the substitutes.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { cp, mkdir, readFile, realpath, rm, symlink, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { parseArgs } from "node:util";
import { run } from "../src/run.ts";
import { build, cache, project, tools } from "./folders.ts";

const platforms = ["compose", "systemd", "kubernetes"];
const here = import.meta.dirname;

async function emptyFolder(folder: string): Promise<void> {
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true });
}

async function download(): Promise<void> {
  const [script, lastScript] = [join(here, "download.sh"), join(tools, "download.sh")];
  if (existsSync(lastScript) && (await readFile(lastScript)).equals(await readFile(script))) return;
  console.log(`Downloading the engines into ${tools}.`);
  await emptyFolder(tools);
  await run("bash", [script], { cwd: tools });
  await cp(script, lastScript);
}

/** Creates the project, and the files that turn Debian into `node:24-slim` with an npm that works offline. */
async function buildProject(): Promise<void> {
  console.log(`Creating ${project}.`);
  await emptyFolder(build);
  const prefix = join(build, "node/usr/local");
  const env = {
    npm_config_cache: join(prefix, "npm-cache"),
    npm_config_omit_lockfile_registry_resolved: "false",
  };
  await run("node", [join(here, "../new/main.ts"), project, "--template=backend"], { env });
  await rm(join(env.npm_config_cache, "_npx"), { recursive: true, force: true });
  await run("npm", ["run", "keys"], { cwd: project });

  const npm = await realpath((await run("which", ["npm"])).trim());
  await cp(process.execPath, join(prefix, "bin/node"));
  await cp(join(npm, "../.."), join(prefix, "lib/npm"), { recursive: true });
  await symlink("../lib/npm/bin/npm-cli.js", join(prefix, "bin/npm"));
  const registry = await run("npm", ["config", "get", "registry"], { cwd: project });
  const settings = `offline=true\naudit=false\ncache=/usr/local/npm-cache\nregistry=${registry}`;
  await writeFile(join(prefix, "lib/npm/npmrc"), settings);
}

async function passes(platform: string): Promise<boolean> {
  const box = join(cache, platform);
  await emptyFolder(box);
  // The caller's variables stay outside, so that none of them leads to a real engine, cluster or network.
  const env = {
    PATH: [join(box, "bin"), join(tools, "conda/bin"), "/usr/sbin", "/usr/bin"].join(delimiter),
    HOME: box,
    NO_COLOR: "1",
    XDG_CACHE_HOME: join(cache, "../.."),
    BOX: box,
    ENGINES: join(tools, "engines"),
    KUBECONFIG: join(box, "kubeconfig"),
    DOCKER_BUILDKIT: "1",
    COMPOSE_BAKE: "false",
  };
  const vitest = [process.execPath, join(here, "../../../node_modules/vitest/vitest.mjs"), "run"];
  const args = [join(here, "box.sh"), box, ...vitest, `${platform}.deploy.ts`];
  const { status } = spawnSync("bash", args, { cwd: here, env, stdio: "inherit" });
  if (status === 0) await rm(box, { recursive: true });
  else console.error(`The logs and disks are kept in ${box}.`);
  return status === 0;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { "no-build": { type: "boolean" } },
});
if (!positionals.every((name) => platforms.includes(name))) {
  console.error(`usage: pnpm deploy-test [${platforms.join("|")}]… [--no-build]`);
  process.exit(2);
}
if (process.getuid?.() !== 0 || !existsSync("/sys/fs/cgroup/memory")) {
  console.error("pnpm deploy-test needs root on Debian 12 with cgroup v1");
  process.exit(2);
}
await download();
if (!values["no-build"]) await buildProject();
for (const platform of positionals.length > 0 ? positionals : platforms) {
  if (!(await passes(platform))) process.exitCode = 1;
}
