// Checks the contents of the packed packages. `installed.integration.test.ts` installs and runs them.
import { globSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, inject, it } from "vitest";
import { run } from "./src/run.ts";
import { fullNameOf, type Sbom, writeSboms } from "./src/sbom.ts";
import type { Tarball } from "./src/tarball.ts";
import { shapeProblems, typeProblems } from "./src/tarball-problems.ts";
import { publishedPackages } from "./src/workspace.ts";

const checkMs = 120_000;

const packages = await publishedPackages();
let folder = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "mosaik-release-"));
});

afterAll(() => rm(folder, { recursive: true, force: true }));

function tarball(name: string): Tarball {
  const found = inject("tarballs").find((packed) => packed.name === name);
  if (found === undefined) throw new Error(`${name} was not packed`);
  return found;
}

describe.each([...packages.keys()])("%s as it is published", (name) => {
  it("is well formed (publint)", { timeout: checkMs }, async () => {
    expect(await shapeProblems(tarball(name).file)).toEqual([]);
  });

  it("has types that resolve (are the types wrong)", { timeout: checkMs }, async () => {
    expect(await typeProblems(tarball(name).file)).toEqual([]);
  });

  it("names no file of its sources and no package by its place in the repository", () => {
    expect(tarball(name).manifest).not.toMatch(/mosaik-source|"workspace:|"\.\/src/);
  });

  it("needs our packages in exact versions, or as peers that may take a patch", () => {
    const { dependencies = {}, peerDependencies = {} } = JSON.parse(tarball(name).manifest);
    const isExact = name === "mosaik" || name === "@mosaik/cli";
    const needs = packages.get(name)?.needs;
    for (const { name: other, version } of packages.values()) {
      const ranges = isExact ? [version, undefined] : [undefined, `^${version}`];
      expect([dependencies[other], peerDependencies[other]], other).toEqual(
        needs?.includes(other) ? ranges : [undefined, undefined],
      );
    }
  });

  it("has the entry points that it has in the repository", async () => {
    const source = await readFile(join(packages.get(name)?.folder ?? "", "package.json"), "utf8");
    const { exports } = JSON.parse(source, (key, value) =>
      key === "mosaik-source" ? undefined : value,
    );
    expect(JSON.parse(tarball(name).manifest).exports).toEqual(exports);
  });

  it("holds what was built, its licence and its README, and no test", () => {
    const { paths } = tarball(name);
    // The adapters have no root entry. publint checks that each of their entries has its files.
    const entry = name === "@mosaik/adapters" ? "dist/keyv" : "dist/index";
    const built = name === "@mosaik/cli" ? ["dist/bin.js"] : [`${entry}.js`, `${entry}.d.ts`];
    expect(paths).toEqual(expect.arrayContaining(["LICENSE", "README.md", ...built]));
    const others = paths.filter(
      (path) => !/^(dist\/|LICENSE$|README\.md$|package\.json$)/.test(path),
    );
    expect(others.filter((path) => path !== "CHANGELOG.md")).toEqual([]);
    expect(paths.filter((path) => path.includes(".test."))).toEqual([]);
  });
});

describe("the SBOMs of a release", () => {
  beforeAll(() => writeSboms(join(folder, "sbom")), checkMs);

  /** The names of the packages in the SBOM of one of ours. */
  async function listedFor(name: string): Promise<string[]> {
    const { version } = JSON.parse(tarball(name).manifest);
    const file = `${name.replace("@", "").replace("/", "-")}-${version}.cdx.json`;
    const sbom: Sbom = JSON.parse(await readFile(join(folder, "sbom", file), "utf8"));
    const urls = sbom.components.map(({ purl }) => purl);
    expect(new Set(urls).size).toBe(urls.length);
    return sbom.components.map(fullNameOf);
  }

  it("list what a package installs or bundles, and nothing else", async () => {
    const common = ["cborg", "libp2p", "@libp2p/tls", "ws", "dns-packet"];
    expect(await listedFor("mosaik")).toEqual(
      expect.arrayContaining([...common, "croner", "superjson"]),
    );
    expect(await listedFor("mosaik")).not.toContain("preact");
    expect(await listedFor("@mosaik/cli")).toEqual(expect.arrayContaining([...common, "preact"]));
    expect(await listedFor("@mosaik/primitives")).not.toContain("libp2p");
  });

  it.each([...packages.values()])(
    "list every package that the source maps of $name name",
    async (published) => {
      const maps = globSync(join(published.folder, "dist/**/*.js.map"));
      const texts = await Promise.all(maps.map((map) => readFile(map, "utf8")));
      const sources: string[] = texts.flatMap((text) => JSON.parse(text).sources);
      const names = sources.flatMap(
        (source) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(source)?.[1] ?? [],
      );
      expect(await listedFor(published.name)).toEqual(expect.arrayContaining([...new Set(names)]));
    },
  );

  it("are partly published inside the packages, for scanners of installed files", () => {
    expect(tarball("@mosaik/primitives").paths).toContain("dist/bundled.cdx.json");
    expect(tarball("@mosaik/transport").paths).not.toContain("dist/bundled.cdx.json");
    expect(tarball("@mosaik/cli").paths).toContain("dist/inspector/bundled.cdx.json");
  });
});

describe("the checks", () => {
  it("refuse a package whose entry is missing and whose types lead nowhere", {
    timeout: checkMs,
  }, async () => {
    const broken = join(folder, "broken");
    await mkdir(broken);
    const entry = { types: "./index.d.ts", import: "./index.js" };
    const manifest = { name: "broken", version: "1.0.0", type: "module", exports: { ".": entry } };
    await writeFile(join(broken, "package.json"), JSON.stringify(manifest));
    await writeFile(join(broken, "index.d.ts"), 'export * from "./missing.js";');
    await run("npm", ["pack", "--pack-destination", folder], { cwd: broken });
    const file = join(folder, "broken-1.0.0.tgz");
    expect(await shapeProblems(file)).not.toEqual([]);
    expect(await typeProblems(file)).not.toEqual([]);
  });
});
