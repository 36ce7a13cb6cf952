// An installation from git that has run no script. `../rehearsal-from-git.nightly.test.ts` has those that build.
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { run } from "../src/run.ts";
import { root } from "../src/workspace.ts";

const { files, bin } = JSON.parse(await readFile(join(root, "package.json"), "utf8"));
const project = await mkdtemp(join(tmpdir(), "mosaik-not-built-"));
const installed = join(project, "node_modules/mosaik");
for (const file of ["package.json", ...files].filter((file) => file !== "dist")) {
  await cp(join(root, file), join(installed, file));
}
afterAll(() => rm(project, { recursive: true }));

const node = (...args: string[]) => run(process.execPath, args, { cwd: project });
const advice = /without being built.*npm or pnpm.*Bun and Yarn need the vendor folder.*Get started/;

it.each([
  'import { createNode } from "mosaik"',
  'import { composeNode } from "mosaik/advanced"',
  'require("mosaik/tickets/tdx")',
])("`%s` says how to install mosaik", async (program) => {
  await expect(node("--eval", program)).rejects.toThrow(advice);
});

it("the command says how to install mosaik, and runs the CLI once that is built", async () => {
  const command = join(installed, bin.mosaik);
  await expect(node(command, "version")).rejects.toThrow(advice);

  const cli = join(installed, "dist/node_modules/@mosaik/cli/dist/bin.js");
  await mkdir(dirname(cli), { recursive: true });
  onTestFinished(() => rm(join(installed, "dist"), { recursive: true }));
  await writeFile(cli, "console.log(process.argv.slice(2).join())");
  expect(await node(command, "version", "--json")).toBe("version,--json\n");
});
