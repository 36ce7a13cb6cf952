import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { copiesCheck } from "./copies-check.ts";

/** Creates a project with these manifests, by folder. */
function projectWith(manifests: Readonly<Record<string, object>>): string {
  const project = mkdtempSync(join(tmpdir(), "mosaik-copies-"));
  onTestFinished(() => rmSync(project, { recursive: true }));
  for (const [folder, manifest] of Object.entries(manifests)) {
    mkdirSync(join(project, folder), { recursive: true });
    writeFileSync(join(project, folder, "package.json"), JSON.stringify(manifest));
  }
  return project;
}

const stored = (name: string, version: string): string =>
  `node_modules/.pnpm/${name.replace("/", "+")}@${version}/node_modules/${name}`;

const twoOf = (name: string) =>
  Object.fromEntries(["0.1.0", "0.1.1"].map((version) => [stored(name, version), { version }]));

test.each(["mosaik", "@mosaik/streams"])("two versions of %s are found with pnpm", (name) => {
  expect(copiesCheck(projectWith(twoOf(name)))).toMatchObject({
    level: "fail",
    text: `${name} is installed in 2 versions: 0.1.0, 0.1.1`,
    remedy: 'update them together: pnpm update -r --latest mosaik "@mosaik/*"',
  });
});

test("a folder that pnpm has left behind is no second version", () => {
  const project = projectWith(twoOf("@mosaik/streams"));
  const lock = join(project, "node_modules/.pnpm/lock.yaml");
  writeFileSync(lock, "packages:\n  '@mosaik/streams@0.1.1':\n");
  expect(copiesCheck(project).level).toBe("ok");
  writeFileSync(lock, "packages:\n  '@mosaik/streams@0.1.0':\n  '@mosaik/streams@0.1.1':\n");
  expect(copiesCheck(project).level).toBe("fail");
});

test("a project of a workspace has the dependencies of its dependencies", () => {
  const cli = stored("@mosaik/cli", "0.1.1");
  const workspace = projectWith({ ...twoOf("mosaik"), [cli]: { version: "0.1.1" } });
  for (const [link, target] of [
    ["shop/node_modules/mosaik", stored("mosaik", "0.1.0")],
    ["shop/node_modules/@mosaik/cli", cli],
    [join(cli, "../../mosaik"), stored("mosaik", "0.1.1")],
  ] as const) {
    mkdirSync(dirname(join(workspace, link)), { recursive: true });
    symlinkSync(join(workspace, target), join(workspace, link), "junction");
  }
  expect(copiesCheck(join(workspace, "shop")).text).toMatch(/^mosaik is installed in 2 versions/);
});

test("with npm, the remedy updates the packages that the project lists", () => {
  const project = projectWith({
    ".": { dependencies: { mosaik: "^0.1.0", zod: "^4" }, devDependencies: { "@mosaik/cli": "*" } },
    "node_modules/mosaik": { version: "0.1.0" },
    "node_modules/@mosaik/cli/node_modules/mosaik": { version: "0.1.1" },
  });
  expect(copiesCheck(project).remedy).toBe(
    "update them together: npm install mosaik@latest @mosaik/cli@latest",
  );
});
