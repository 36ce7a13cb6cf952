import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../src/run.ts";
import { publishedPackages, root } from "../src/workspace.ts";

/** Versions our packages, which are all at one version, after a change of `@mosaik/groups`. */
async function versionsAfter(version: string, bump: string): Promise<Record<string, string>> {
  const cwd = await mkdtemp(join(tmpdir(), "mosaik-version-"));
  onTestFinished(() => rm(cwd, { recursive: true }));
  const write = async (file: string, text: string): Promise<void> => {
    await mkdir(dirname(join(cwd, file)), { recursive: true });
    await writeFile(join(cwd, file), text);
  };
  for (const { name, folder } of (await publishedPackages()).values()) {
    const { dependencies } = JSON.parse(await readFile(join(folder, "package.json"), "utf8"));
    const manifest = JSON.stringify({ name, version, dependencies });
    await write(`packages/${name.replace("@mosaik/", "")}/package.json`, manifest);
  }
  const config = JSON.parse(await readFile(join(root, ".changeset/config.json"), "utf8"));
  await write("package.json", '{ "name": "root", "private": true }');
  await write("pnpm-workspace.yaml", "packages: [packages/*]");
  await write(".changeset/config.json", JSON.stringify({ ...config, changelog: false }));
  await write(".changeset/change.md", `---\n"@mosaik/groups": ${bump}\n---\n\nA change.\n`);

  await run(process.execPath, [join(import.meta.dirname, "main.ts")], { cwd });
  await run(process.execPath, [join(root, "node_modules/@changesets/cli/bin.js"), "version"], {
    cwd,
  });
  const packages = [...(await publishedPackages(cwd)).values()];
  return Object.fromEntries(packages.map(({ name, version }) => [name, version]));
}

test.each([
  { from: "0.1.0", bump: "minor", above: "0.2.0" },
  { from: "0.1.0", bump: "major", above: "0.2.0" },
  { from: "0.1.0", bump: "patch", above: "0.1.1" },
  { from: "1.2.0", bump: "major", above: "2.0.0" },
  { from: "1.2.0", bump: "minor", above: "1.2.1" },
])(
  "a $bump change at $from leaves the packages above at $above, and the others alone",
  async ({ from, bump, above }) => {
    expect(await versionsAfter(from, bump)).toMatchObject({
      mosaik: above,
      "@mosaik/store": above,
      "@mosaik/adapters": above, // which needs the groups only through the store
      "@mosaik/streams": from,
      "@mosaik/primitives": from,
    });
  },
);
