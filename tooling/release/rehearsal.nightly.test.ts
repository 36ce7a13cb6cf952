// A rehearsed release: `pnpm release:rehearse`. It versions a copy of the repository, and publishes it through
// changesets to a registry on loopback. On each change, `installed.integration.test.ts` checks what users get.
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkBinary, saveRecipe } from "./src/binary.ts";
import { publishCopy, publishPatch } from "./src/publish.ts";
import { type Registry, startRegistry } from "./src/registry.ts";
import { run } from "./src/run.ts";
import { publishedPackages } from "./src/workspace.ts";

// These limits only end a step that hangs.
const publishMs = 1_500_000;
const installMs = 300_000;

const packages = await publishedPackages();
let folder = "";
let registry: Registry;
let versions: ReadonlyMap<string, string>;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-rehearsal-"));
  registry = await startRegistry(join(folder, "registry"));
  versions = await publishCopy(join(folder, "repository"), registry);
}, publishMs);

afterAll(async () => {
  await registry?.close();
  await rm(folder, { recursive: true, force: true });
}, installMs);

/** Runs a command line in a folder, as a user who knows only the local registry. */
function asUser(line: string, cwd: string): Promise<string> {
  const [command = "", ...args] = line.split(" ");
  return run(command, args, { cwd, env: registry.env });
}

describe("the release", () => {
  it.each([...packages.keys()])("has published %s with a changelog", async (name) => {
    const published = await (await fetch(`${registry.url}${name}`)).json();
    expect(published).toMatchObject({ "dist-tags": { latest: versions.get(name) } });
    const own = basename(packages.get(name)?.folder ?? "");
    const changelog = await readFile(
      join(folder, "repository/packages", own, "CHANGELOG.md"),
      "utf8",
    );
    expect(changelog).toContain(`## ${versions.get(name)}\n`);
  });

  it.each(["npm", "pnpm"])(
    "is rehearsed where %s cannot reach the public registry",
    async (manager) => {
      const view = `${manager} view zod --registry=https://registry.npmjs.org/`;
      await expect(asUser(view, folder)).rejects.toThrow(/ECONNREFUSED|refused/i);
    },
  );

  it("can be installed, with its new version and no library twice", {
    timeout: installMs,
  }, async () => {
    const home = join(folder, "project");
    await mkdir(home);
    await asUser("npm install mosaik @mosaik/cli", home);
    const mosaik = async (...args: readonly string[]) =>
      JSON.parse(
        await run(join(home, "node_modules/.bin/mosaik"), [...args, "--json"], { cwd: home }),
      );
    expect(await mosaik("version")).toMatchObject({ mosaik: versions.get("@mosaik/cli") });
    const { findings } = await mosaik("doctor", "--timeout", "1s");
    expect(findings).toContainEqual(expect.objectContaining({ check: "packages", level: "ok" }));
  });

  it("can be compiled into one binary, which is a data node that survives a kill", {
    timeout: installMs,
  }, async () => {
    const project = await mkdtemp(join(folder, "binary-"));
    await asUser("npm install mosaik zod", project);
    await asUser(await saveRecipe(project), project);
    const binary = join(await mkdtemp(join(folder, "machine-")), "shop");
    await rename(join(project, "shop"), binary);
    await rm(project, { recursive: true }); // the binary may know the paths of its sources
    await checkBinary(binary);
  });
});

describe("a patch of @mosaik/groups", { timeout: installMs }, () => {
  const managers = ["npm", "pnpm"];
  let patched: ReadonlyMap<string, string>;

  beforeAll(async () => {
    for (const manager of managers) {
      const home = join(folder, manager);
      await mkdir(home);
      await writeFile(join(home, "package.json"), "{}");
      await writeFile(
        join(home, "both.mjs"),
        'import "mosaik"; import "@mosaik/adapters/postgres";',
      );
      await writeFile(
        join(home, "groups.cjs"),
        `const ofMosaik = require("node:module").createRequire(require.resolve("mosaik"));
        require("mosaik");
        process.stdout.write(ofMosaik("@mosaik/groups/package.json").version);`,
      );
      await asUser(`${manager} add mosaik @mosaik/adapters`, home);
    }
    patched = await publishPatch(join(folder, "repository"), registry, "@mosaik/groups");
  }, publishMs);

  it("releases the packages that depend on it, and no others", () => {
    const released = [...packages.keys()].filter(
      (name) => patched.get(name) !== versions.get(name),
    );
    expect(released.sort()).toEqual([
      "@mosaik/adapters",
      "@mosaik/cli",
      "@mosaik/groups",
      "@mosaik/store",
      "mosaik",
    ]);
  });

  it.each(managers)(
    "comes and goes with mosaik, and never runs beside the old version: %s",
    async (manager) => {
      const inProject = (line: string) => asUser(line, join(folder, manager));
      await inProject(`${manager} add mosaik@latest`);
      expect(await inProject("node groups.cjs")).toBe(patched.get("@mosaik/groups"));

      await expect(inProject("node both.mjs")).rejects.toThrow(
        /two versions of @mosaik\/(store|groups)/,
      );
      await inProject(`${manager} add mosaik@latest @mosaik/adapters@latest`);
      await inProject("node both.mjs");

      await inProject(`${manager} add mosaik@${versions.get("mosaik")}`);
      expect(await inProject("node groups.cjs")).toBe(versions.get("@mosaik/groups"));
    },
  );
});
