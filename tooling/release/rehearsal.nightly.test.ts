// A rehearsed release: `pnpm release:rehearse`. It versions a copy of the repository, and publishes it through
// changesets to a registry on loopback. On each change, `installed.integration.test.ts` checks what users get.
import { mkdir, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { publishCopy } from "./src/publish.ts";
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
});
