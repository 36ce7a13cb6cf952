import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { internalReports, reportFile } from "../api/internal-reports.ts";
import { run } from "../src/run.ts";
import { publishedPackages, root } from "../src/workspace.ts";

/** Creates a workspace with the manifests of our packages, which are all at one version. */
async function createWorkspace(version: string) {
  const cwd = await mkdtemp(join(tmpdir(), "mosaik-version-"));
  onTestFinished(() => rm(cwd, { recursive: true }));
  const write = async (file: string, text: string): Promise<void> => {
    await mkdir(dirname(join(cwd, file)), { recursive: true });
    await writeFile(join(cwd, file), text);
  };
  for (const { name, folder } of (await publishedPackages()).values()) {
    const { dependencies, peerDependencies } = JSON.parse(
      await readFile(join(folder, "package.json"), "utf8"),
    );
    const manifest = JSON.stringify({ name, version, dependencies, peerDependencies });
    await write(`packages/${name.replace("@mosaik/", "")}/package.json`, manifest);
  }
  const config = JSON.parse(await readFile(join(root, ".changeset/config.json"), "utf8"));
  await write("package.json", '{ "name": "root", "private": true }');
  await write("pnpm-workspace.yaml", "packages: [packages/*]");
  await write(".changeset/config.json", JSON.stringify({ ...config, changelog: false }));
  const report = join(internalReports, reportFile("@mosaik/groups"));
  const declare = (line: string) => write(report, `\`\`\`ts\n${line}\n\`\`\`\n`);
  await declare("function elect(): void;");

  /** Runs the version step with one changeset, and returns all versions by name. */
  const release = async (name: string, bump: string, summary = "A change.") => {
    await write(".changeset/change.md", `---\n"${name}": ${bump}\n---\n\n${summary}\n`);
    await run(process.execPath, [join(import.meta.dirname, "main.ts")], { cwd });
    await run(process.execPath, [join(root, "node_modules/@changesets/cli/bin.js"), "version"], {
      cwd,
    });
    const packages = [...(await publishedPackages(cwd)).values()];
    return Object.fromEntries(packages.map(({ name, version }) => [name, version]));
  };
  return { declare, release };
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
    const { release } = await createWorkspace(from);
    expect(await release("@mosaik/groups", bump)).toMatchObject({
      mosaik: above,
      "@mosaik/store": above,
      "@mosaik/adapters": above, // which needs the groups only through mosaik
      "@mosaik/streams": from,
      "@mosaik/primitives": from,
    });
  },
);

test("a change behind /internal needs a reason or a breaking release of its package", async () => {
  const { declare, release } = await createWorkspace("0.0.0");
  await release("@mosaik/primitives", "minor");

  await declare("function elect(term?: number): void;");
  const refusal = /@mosaik\/groups\/internal were removed or changed.*\n {2}function elect\(\)/;
  await expect(release("@mosaik/groups", "patch")).rejects.toThrow(refusal);
  await expect(release("@mosaik/store", "minor")).rejects.toThrow(refusal);
  const reason = "Older dependents still work despite `elect`, because the term is optional.";
  expect(await release("@mosaik/groups", "patch", reason)).toMatchObject({ mosaik: "0.1.1" });
  expect(await release("@mosaik/groups", "patch")).toMatchObject({ mosaik: "0.1.2" });

  await declare("function elect(term: number): void;");
  expect(await release("@mosaik/transport", "minor")).toMatchObject({ "@mosaik/groups": "0.2.0" });
});
