// The part of `pnpm release:rehearse` that installs mosaik from its repository, in the ways that "Get started" lists.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { copyFile, cp, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { delimiter, join, posix } from "node:path";
import { pathToFileURL } from "node:url";
import { freePort } from "@mosaik/testing/internal/processes";
import { afterAll, beforeAll, describe, expect, it, type TestContext } from "vitest";
import { terminalsOf } from "../../examples/terminals.ts";
import { tools } from "../scripts/tools.ts";
import { installedPackages } from "./src/installed.ts";
import { copyWorkingTree } from "./src/publish.ts";
import { type Env, pnpmPackage, run } from "./src/run.ts";
import { root } from "./src/workspace.ts";

// These limits only end a step that hangs.
const installMs = 1_500_000;
const checkMs = 180_000;

const pnpm = `npx -y ${pnpmPackage}`;
const startPage = await readFile(join(root, "docs/start.md"), "utf8");
let folder = "";
let repository = "";
let url = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-from-git-"));
  repository = join(folder, "repository");
  url = `git+${pathToFileURL(repository)}`;
  await copyWorkingTree(repository);
}, installMs);

afterAll(() => rm(folder, { recursive: true, force: true }), installMs);

/** Runs a command line in a folder, as a user who has none of the repository's tools. */
function asUser(line: string, cwd: string, env: Env = {}): Promise<string> {
  const [command = "", ...args] = line.split(" ");
  const path = (process.env["PATH"] ?? "").split(delimiter);
  const PATH = path.filter((entry) => !entry.includes("node_modules")).join(delimiter);
  // Each installation builds the same commit, so only the first one has to compile it.
  const TURBO_CACHE_DIR = join(folder, "builds");
  return run(command, args, { cwd, env: { PATH, TURBO_CACHE_DIR, ...env } });
}

/** The block of "Get started" that has this setting of `pnpm-workspace.yaml`. */
function pnpmSetting(name: string): string {
  const [, block] = new RegExp(`^\`\`\`yaml\n(${name}:\n.*?)^\`\`\``, "ms").exec(startPage) ?? [];
  return block ?? expect.unreachable(`"Get started" has no block with ${name}`);
}

/** Copies a program of the README into a project, and returns a function that starts it there. */
async function terminals(context: TestContext, project: string, example: string) {
  const file = join(project, `${example}.mts`);
  await copyFile(join(root, "examples", `${example}.ts`), file);
  return terminalsOf(context, [process.execPath, file], await freePort());
}

async function checkHello(context: TestContext, project: string): Promise<void> {
  const start = await terminals(context, project, "hello-stream");
  await Promise.all([start(), start()].map(({ said }) => said(/process \d+ says hello at /)));
}

const installers = {
  async npm(project: string): Promise<void> {
    await writeFile(join(project, ".npmrc"), "allow-git=root\n");
    await asUser(`npm install mosaik@${url}`, project);
    await asUser("npm install zod", project);
    expect(existsSync(join(project, "node_modules/mosaik/dist/node_modules/mosaik"))).toBe(true);
    await asUser("npm ci", project, { NODE_ENV: "production" });
  },
  async pnpm(project: string): Promise<void> {
    const allowed = pnpmSetting("allowBuilds").replace(/git\+[^"]+/, url);
    await writeFile(join(project, "package.json"), "{}");
    await writeFile(join(project, "pnpm-workspace.yaml"), allowed);
    await asUser(`${pnpm} add mosaik@${url}`, project);
    await asUser(`${pnpm} add zod`, project);
  },
};

// To build a git dependency, pnpm downloads the version of itself that the dependency pins. It refuses to run that
// version if the registry has no signature for it, as with some mirrors.
const signatures = await run("npm", ["view", pnpmPackage, "dist.signatures"], { cwd: tmpdir() });

describe("from a git URL with npm", { timeout: checkMs }, () => gitSuite("npm"));
describe(
  "from a git URL with pnpm",
  { timeout: checkMs, skip: !signatures.includes("keyid") },
  () => gitSuite("pnpm"),
);

function gitSuite(name: keyof typeof installers): void {
  let project = "";

  beforeAll(async () => {
    project = await mkdtemp(join(folder, `${name}-`));
    await installers[name](project);
  }, installMs);

  it("processes hear each other", (context) => checkHello(context, project));

  it("a state machine sells a seat once", async (context) => {
    const start = await terminals(context, project, "seats");
    const members = [start("ann"), start("bob"), start("eve")];
    await Promise.any(members.map(({ said }) => said(/is the leader\n/)));
    for (const { type, said } of members) {
      type("1A");
      await said(/1A belongs to ann\n/);
    }
  });

  it("a view folds the recorded sales", async (context) => {
    const start = await terminals(context, project, "sales");
    start("shop");
    start("recorder");
    await start().said(/Bonn: [1-9]\d*00 cents\n/);
  });

  it("the command is installed", async () => {
    const printed = await run(join(project, "node_modules/.bin/mosaik"), ["version", "--json"]);
    expect(JSON.parse(printed)).toHaveProperty("mosaik");
  });

  it("every entry point of mosaik has its module and its types", async () => {
    const manifest = await readFile(join(root, "packages/mosaik/package.json"), "utf8");
    const entries = Object.keys(JSON.parse(manifest).exports)
      .filter((subpath) => subpath !== "./package.json")
      .map((subpath) => posix.join("mosaik", subpath));
    // Some entry points need an optional peer, so they are found but not loaded.
    const find = `for (const entry of ${JSON.stringify(entries)}) require.resolve(entry);`;
    await run(process.execPath, ["--eval", find], { cwd: project });

    const imports = entries.map((entry, index) => `export * as entry${index} from "${entry}";`);
    const misuse = `import { defineStream } from "mosaik";\n// @ts-expect-error\ndefineStream(1);`;
    await writeFile(join(project, "types.mts"), [...imports, misuse].join("\n"));
    const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext"];
    await run(process.execPath, [tools.tsc, ...flags, "types.mts"], { cwd: project });
  });

  it("neither Node.js nor a tool of the repository is installed", async () => {
    const installed = [
      ...(await installedPackages(join(project, "node_modules"))),
      ...(await installedPackages(join(project, "node_modules/mosaik/dist/node_modules"))),
    ];
    expect(installed).toContain("libp2p");
    const unwanted = ["node", "turbo", "typescript", "vitest"];
    expect(installed.filter((one) => unwanted.includes(one))).toEqual([]);
  });
}

describe("from a developer's clone", { timeout: installMs }, () => {
  let clone = "";

  beforeAll(async () => {
    clone = join(folder, "clone");
    await asUser(`git clone ${repository} ${clone}`, folder);
    await asUser(`${pnpm} install`, clone);
  }, installMs);

  it("`prepare` builds nothing, and changes no source even if it is taken for npm's clone", async () => {
    await asUser("npm run prepare", clone, { _PACOTE_NO_PREPARE_: url });
    expect(existsSync(join(clone, "dist"))).toBe(false);
    expect(await asUser("git status --porcelain", clone)).toBe("");
  });

  it("pnpm installs `vendor` without asking the registry for our scope, given the overrides", async (context) => {
    const asked: unknown[] = [];
    await using registry = createServer((request, response) => {
      asked.push(request.url);
      response.writeHead(404).end();
    });
    const port = await freePort();
    await once(registry.listen(port, "127.0.0.1"), "listening");

    const project = join(folder, "vendored");
    await asUser(`${pnpm} new ../hello`, clone);
    await mkdir(project);
    await cp(join(folder, "hello/vendor"), join(project, "vendor"), { recursive: true });
    await writeFile(join(project, "package.json"), "{}");
    await writeFile(join(project, ".npmrc"), `@mosaik:registry=http://127.0.0.1:${port}/\n`);
    const [, tarballs] = /`pnpm add (\.\/vendor\/[^`]+)`/.exec(startPage) ?? [];
    const add = `${pnpm} add ${tarballs} zod`;

    await expect(asUser(add, project)).rejects.toThrow("@mosaik");
    expect(asked.splice(0)).not.toEqual([]);

    await writeFile(join(project, "pnpm-workspace.yaml"), pnpmSetting("overrides"));
    await asUser(add, project);
    expect(asked).toEqual([]);
    await checkHello(context, project);
  });
});
