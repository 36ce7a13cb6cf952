import { execFile } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { killExamples, startExample } from "../../../examples/start-example.ts";
import { bundleArguments, oldestNode } from "../../../tooling/scripts/processes/runtimes.ts";
import { invoke } from "./invoke.ts";

const run = promisify(execFile);
const root = join(import.meta.dirname, "../../..");
// This folder is inside the package, so that the template's imports resolve. Git ignores it.
const project = join(import.meta.dirname, "generated");

beforeAll(async () => {
  rmSync(project, { recursive: true, force: true });
  expect(await invoke(["init", project])).toMatchObject({ exitCode: 0 });
});

afterAll(() => {
  killExamples();
  rmSync(project, { recursive: true, force: true });
});

test("the listener hears the speaker", async () => {
  const program = join(project, "hello.ts");
  const listener = startExample(program, []);
  const [, invite = ""] = await listener.said(/speaker (\S+)\n/);
  startExample(program, ["speaker", invite]);
  await listener.said(/says 5\n/);
});

test("the test that the project brings along passes", async () => {
  const args = [...bundleArguments(), "--test-reporter=tap", join(project, "hello.test.ts")];
  expect((await run(oldestNode(), args)).stdout).toMatch(/^# pass 1$/m);
});

test("the project passes the type checker", async () => {
  // Our settings take the place of the project's, because `mosaik` resolves to its sources here.
  const config = { extends: join(root, "tsconfig.base.json"), include: ["*.ts"] };
  writeFileSync(join(project, "tsconfig.json"), JSON.stringify(config));
  const tsc = join(root, "node_modules/.bin/tsc"); // one checker: each would read the same libraries
  const { stdout } = await run(tsc, ["-p", project, "--checkers", "1"]).catch(
    (error: { stdout: string }) => error,
  );
  expect(stdout).toBe("");
});
