import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, expect, test } from "vitest";
import {
  type Template,
  templateOf,
  tutorialNames,
} from "../packages/cli/src/commands/init/templates.ts";
import { bundleArguments, oldestNode } from "../tooling/scripts/processes/runtimes.ts";

const run = promisify(execFile);
const root = join(import.meta.dirname, "..");
// This folder is inside the package, so that the templates' imports resolve. Git ignores it.
const generated = join(import.meta.dirname, "generated");
const names: readonly Template[] = ["stream", "group", "collection", "browser", ...tutorialNames];

beforeAll(() => {
  rmSync(generated, { recursive: true, force: true });
  for (const name of names) {
    const folder = join(generated, name);
    mkdirSync(folder, { recursive: true });
    for (const [file, text] of Object.entries(templateOf(name, name).files))
      writeFileSync(join(folder, file), text);
  }
});

test("every template passes the type checker", async () => {
  const config = { extends: "../../tsconfig.base.json", include: ["*/*"] };
  writeFileSync(join(generated, "tsconfig.json"), JSON.stringify(config));
  const tsc = join(root, "node_modules/.bin/tsc"); // one checker: each would read the same libraries
  const said = await run(tsc, ["-p", generated, "--checkers", "1"]).catch(
    (error: { stdout: string }) => error,
  );
  expect(said.stdout).toBe("");
});

test("the tests of every template pass, on virtual time", async () => {
  const files = names.map((name) => join(generated, name, "definitions.test.ts"));
  const options = [...bundleArguments(), "--test", "--experimental-test-isolation=none"];
  const { stdout } = await run(oldestNode(), [...options, "--test-reporter=tap", ...files]);
  expect(stdout).toMatch(new RegExp(`^# pass ${names.length}$`, "m"));
});

test("every template has a Dockerfile and a compose file for its program", () => {
  for (const name of names) {
    const files = readdirSync(join(generated, name));
    expect(files).toEqual(expect.arrayContaining([".dockerignore", "Dockerfile", "compose.yaml"]));
  }
});
