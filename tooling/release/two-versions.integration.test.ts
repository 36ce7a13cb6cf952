// Loads the built packages beside other versions of themselves. The rehearsal does so with real releases.
import { globSync } from "node:fs";
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { build } from "rolldown";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { run } from "./src/run.ts";
import { publishedPackages, root } from "./src/workspace.ts";

const packages = await publishedPackages();

it.each([...packages.values()])(
  "every entry point of $name refuses to load after another version",
  async ({ name, version, folder }) => {
    const { exports } = JSON.parse(await readFile(join(folder, "package.json"), "utf8"));
    const entries = Object.keys(exports)
      .filter((entry) => !/package\.json|loaded-versions/.test(entry))
      .map((entry) => posix.join(name, entry));
    // The key is spelled out, because earlier releases rely on it.
    const code = `
      globalThis[Symbol.for("mosaik.loaded-versions")] = new Map([["${name}", "99.0.0"]]);
      for (const entry of ${JSON.stringify(entries)})
        console.log(await import(entry).then(() => entry, (error) => error.conflict ?? error));`;
    const printed = await run(process.execPath, ["--input-type=module", "--eval", code], {
      cwd: folder,
    });
    const conflict = `two versions of ${name} cannot run in one program: 99.0.0 and ${version}\n`;
    expect(printed).toBe(conflict.repeat(entries.length));
  },
);

it.each([
  ["@mosaik/streams", "@mosaik/streams", "@mosaik/transport"],
  ["@mosaik/adapters", "@mosaik/adapters/postgres", "mosaik"],
])("%s refuses a peer from another breaking release", async (name, entry, peer) => {
  // The peer loads as usual, and then claims another version. Its files run only once, so they do not object.
  const code = `
    for (const entry of ${JSON.stringify(await importsOf(name))}) await import(entry);
    globalThis[Symbol.for("mosaik.loaded-versions")].set("${peer}", "99.0.0");
    await import("${entry}").catch((error) => console.log(error.conflict ?? error));`;
  const { folder: cwd = "", version } = packages.get(name) ?? {};
  const printed = await run(process.execPath, ["--input-type=module", "--eval", code], { cwd });
  const range = `^${packages.get(peer)?.version}`;
  expect(printed).toBe(
    `${name} ${version} needs ${peer} ${range}, but the program has loaded 99.0.0\n`,
  );
});

/** The entry points of our other packages that the built files of a package import. */
async function importsOf(name: string): Promise<string[]> {
  const files = globSync(join(packages.get(name)?.folder ?? "", "dist/*.js"));
  const code = await Promise.all(files.map((file) => readFile(file, "utf8")));
  return [...new Set(code.join("").match(/(?<=from ")@?mosaik[^"]*/g))];
}

describe("a second copy of a package", () => {
  const source = join(root, "packages/functions");
  const version = packages.get("@mosaik/functions")?.version;
  const conflict = `two versions of @mosaik/functions cannot run in one program: ${version} and 99.0.0`;
  let cwd = "";

  beforeAll(async () => {
    cwd = await mkdtemp(join(tmpdir(), "mosaik-two-versions-"));
    for (const name of ["first", "same", "other"]) {
      const copy = join(cwd, "node_modules", name);
      for (const part of ["dist", "package.json"])
        await cp(join(source, part), join(copy, part), { recursive: true });
      await symlink(join(source, "node_modules"), join(copy, "node_modules"), "junction");
      await writeFile(
        join(cwd, `${name}.mjs`),
        `import { defineFunction as first } from "first";
        import { defineFunction as second } from "${name}";
        process.stdout.write(String(new Set([first, second]).size));`,
      );
    }
    for (const file of globSync(join(cwd, "node_modules/other/dist/*.js")))
      await writeFile(file, (await readFile(file, "utf8")).replaceAll(`"${version}"`, '"99.0.0"'));
  });

  afterAll(() => rm(cwd, { recursive: true, force: true }));

  it.each(["Node.js", "a minified bundle for browsers"])(
    "loads in %s only if it has the same version",
    async (place) => {
      const load = async (input: string): Promise<string> => {
        if (place === "Node.js") return run(process.execPath, [input], { cwd });
        const output = { file: join(cwd, "bundle.mjs"), minify: true, codeSplitting: false };
        await build({ cwd, input, platform: "browser", output });
        return run(process.execPath, [output.file], { cwd });
      };
      expect(await load("./same.mjs")).toBe("2");
      await expect(load("./other.mjs")).rejects.toThrow(`${conflict}. Update the packages`);
    },
  );

  it("in the module of a gateway makes the CLI ask for the project's own CLI", async () => {
    await writeFile(join(cwd, "token.txt"), "unused");
    const bin = join(root, "packages/cli/dist/bin.js");
    const args = [bin, "gateway", "other.mjs", "--network", "shop", "--token-file", "token.txt"];
    await expect(run(process.execPath, args, { cwd })).rejects.toThrow(
      `${conflict}\ntry: use the project's own CLI`,
    );
  });
});
