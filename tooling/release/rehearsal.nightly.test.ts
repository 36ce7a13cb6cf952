// A rehearsed release: `pnpm release:rehearse`. It versions a copy of the repository, and publishes it through
// changesets to a registry on loopback. On each change, `installed.integration.test.ts` checks what users get.
import { globSync } from "node:fs";
import { cp, mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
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

const managers = ["npm", "pnpm"] as const;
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

/** What the `doctor` of a project that uses pnpm says about its packages. */
async function packagesFinding(cwd: string): Promise<unknown> {
  // It exits with an error if it finds a problem, and that error contains its output.
  const output = await asUser("pnpm exec mosaik doctor --json", cwd).catch(String);
  const json = /^\{.*\}$/ms.exec(output)?.[0] ?? expect.unreachable(output);
  return JSON.parse(json).findings.find(({ check }: { check: string }) => check === "packages");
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

  it.each(managers)("is rehearsed where %s cannot reach the public registry", async (manager) => {
    const view = `${manager} view zod --registry=https://registry.npmjs.org/`;
    await expect(asUser(view, folder)).rejects.toThrow(/ECONNREFUSED|refused/i);
  });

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

  it.each(managers)(
    "has WebRTC without React Native: %s",
    { timeout: installMs },
    async (manager) => {
      const project = await mkdtemp(join(folder, "webrtc-"));
      await writeFile(join(project, "package.json"), "{}");
      await asUser(`${manager} add mosaik @libp2p/webrtc`, project);
      const installed = (name: string) =>
        globSync(`node_modules/{,.pnpm/*/node_modules/}${name}/package.json`, { cwd: project });
      expect(installed("node-datachannel")).not.toEqual([]);
      expect(installed("react-native")).toEqual([]);
      await writeFile(
        join(project, "main.mjs"),
        'import { createWebRtcCertificate } from "mosaik/webrtc"; await createWebRtcCertificate();',
      );
      await asUser("node main.mjs", project);
    },
  );
});

describe("after the release", { timeout: installMs }, () => {
  const parts = "@mosaik/streams @mosaik/discovery @mosaik/transport";
  /** What each project installs before the first patch. */
  const firstDay = {
    "adds-groups": parts,
    "takes-fix": parts,
    "adds-groups-later": parts,
    "with-cli": "mosaik @mosaik/adapters @mosaik/cli",
    "adds-adapters": "mosaik",
  };
  /** Further projects of users of pnpm, who get two versions of `mosaik` and need a cure. */
  type Conflicting = "adds-cli" | "workspace/shop";

  /** One of those projects, in the hands of a user of npm or pnpm. */
  function projectOf(manager: string, name: keyof typeof firstDay | Conflicting) {
    const home = join(folder, manager, name);
    return {
      home,
      async create(manifest: object = {}): Promise<void> {
        await cp(join(import.meta.dirname, "projects/patches"), home, { recursive: true });
        await writeFile(join(home, "package.json"), JSON.stringify(manifest));
      },
      add: (wanted: string) => asUser(`${manager} add ${wanted}`, home),
      /** Runs a program, which must load each package once, and returns the loaded versions by name. */
      async run(program: string): Promise<ReadonlyMap<string, string | undefined>> {
        const output = await asUser(`node --import ./loaded.mjs ${program}`, home);
        const copies = Object.entries<readonly string[]>(JSON.parse(output));
        expect(copies.filter(([, loaded]) => loaded.length > 1)).toEqual([]);
        return new Map(copies.map(([owner, [version]]) => [owner, version]));
      },
    };
  }

  beforeAll(async () => {
    for (const manager of managers) {
      for (const [name, wanted] of Object.entries(firstDay)) {
        const project = projectOf(manager, name as keyof typeof firstDay);
        await project.create();
        await project.add(wanted);
      }
    }
  }, publishMs);

  beforeAll(async () => {
    const single = projectOf("pnpm", "adds-cli");
    await single.create();
    await single.add("mosaik");

    // The application of this workspace imports its definitions from a library, and both depend on `mosaik`.
    const workspace = join(folder, "pnpm/workspace");
    const mosaik = `^${versions.get("mosaik")}`;
    const shop = { name: "shop", dependencies: { mosaik, definitions: "workspace:*" } };
    await projectOf("pnpm", "workspace/shop").create(shop);
    await mkdir(join(workspace, "definitions"));
    const library = { name: "definitions", exports: "./index.mjs", dependencies: { mosaik } };
    for (const [file, text] of Object.entries({
      "package.json": "{}",
      "pnpm-workspace.yaml": "packages: [shop, definitions]",
      "definitions/package.json": JSON.stringify(library),
      "definitions/index.mjs": 'export { defineStream } from "mosaik";',
    })) {
      await writeFile(join(workspace, file), text);
    }
    await asUser("pnpm add --workspace-root @mosaik/cli", workspace);
    await asUser("pnpm install", workspace);
  }, publishMs);

  describe("a patch of @mosaik/transport", () => {
    const transport = "@mosaik/transport";
    let patched: ReadonlyMap<string, string>;

    beforeAll(async () => {
      patched = await publishPatch(join(folder, "repository"), registry, transport);
    }, publishMs);

    it("releases the packages that depend on it, and no others", () => {
      const kept = [...packages.keys()].filter((name) => patched.get(name) === versions.get(name));
      expect(kept.sort()).toEqual(["@mosaik/primitives", "@mosaik/testing"]);
    });

    describe.each(managers)("with %s", (manager) => {
      it("lets a user of streams add groups", async () => {
        const project = projectOf(manager, "adds-groups");
        await project.add("@mosaik/groups");
        const loaded = await project.run("parts.mjs --groups");
        expect(loaded.get("@mosaik/groups")).toBe(patched.get("@mosaik/groups"));
      });

      it("can be taken alone by a user of streams", async () => {
        const project = projectOf(manager, "takes-fix");
        await project.add(`${transport}@latest`);
        const loaded = await project.run("parts.mjs");
        expect(loaded.get(transport)).toBe(patched.get(transport));
        expect(loaded.get("@mosaik/streams")).toBe(versions.get("@mosaik/streams"));
      });

      it("comes with mosaik beside an older CLI, stays when that is updated, and goes with both", async () => {
        const project = projectOf(manager, "with-cli");
        const application = "whole.mjs @mosaik/adapters/postgres";
        const withInspector = `${application} @mosaik/cli/inspector`;
        await project.add("mosaik@latest");
        expect((await project.run(application)).get(transport)).toBe(patched.get(transport));

        await project.add("@mosaik/cli@latest");
        expect((await project.run(withInspector)).get(transport)).toBe(patched.get(transport));

        const earlier = ["mosaik", "@mosaik/cli"].map((name) => `${name}@${versions.get(name)}`);
        await project.add(earlier.join(" "));
        expect((await project.run(withInspector)).get(transport)).toBe(versions.get(transport));
      });
    });

    it.each([
      ["a user of mosaik adds the CLI", "adds-cli", "@mosaik/cli", "@mosaik/cli/inspector"],
      ["one app of a workspace is updated", "workspace/shop", "mosaik@latest", "definitions"],
    ] as const)("needs the cure that the error names if %s", async (_, name, added, imported) => {
      const project = projectOf("pnpm", name);
      const program = `whole.mjs ${imported}`;
      await project.add(added);
      const crash = await project.run(program).then(() => "it runs", String);
      expect(crash).toContain("[VersionConflictError]: two versions of");
      const cure = /With pnpm, run `(pnpm [^`]+)`/.exec(crash)?.[1] ?? "";
      expect(await packagesFinding(project.home)).toMatchObject({
        level: "fail",
        text: expect.stringContaining(
          `mosaik is installed in 2 versions: ${versions.get("mosaik")}, ${patched.get("mosaik")}`,
        ),
        remedy: `update them together: ${cure}`,
      });

      await asUser(cure.replaceAll('"', ""), project.home); // No shell removes the quotes here.
      expect((await project.run(program)).get(transport)).toBe(patched.get(transport));
      expect(await packagesFinding(project.home)).toMatchObject({ level: "ok" });
    });
  });

  describe("a second patch, of @mosaik/primitives", () => {
    beforeAll(async () => {
      await publishPatch(join(folder, "repository"), registry, "@mosaik/primitives");
    }, publishMs);

    describe.each(managers)("with %s", (manager) => {
      it("lets a user of mosaik add the adapters", async () => {
        const project = projectOf(manager, "adds-adapters");
        await project.add("@mosaik/adapters");
        const loaded = await project.run("whole.mjs @mosaik/adapters/postgres");
        expect([...loaded.keys()]).toContain("@mosaik/adapters");
      });

      it("lets a user of streams add groups", async () => {
        const project = projectOf(manager, "adds-groups-later");
        await project.add("@mosaik/groups");
        const loaded = await project.run("parts.mjs --groups");
        expect([...loaded.keys()]).toContain("@mosaik/groups");
      });
    });
  });
});
