import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { invoke } from "./invoke.ts";

test("the tests that the templates bring along pass", async () => {
  // Inside the examples, the dependencies of the templates resolve. Git ignores the folder.
  const generated = join(import.meta.dirname, "../../../examples/generated");
  mkdirSync(generated, { recursive: true });
  const cwd = mkdtempSync(join(generated, "templates-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const tutorials = readFileSync(
    join(import.meta.dirname, "../src/commands/init/tutorials.json"),
    "utf8",
  );
  const names = ["stream", "group", "collection", "browser", ...Object.keys(JSON.parse(tutorials))];
  for (const name of names) await invoke(["init", name, "--template", name], { cwd });
  const flags = ["--conditions=mosaik-source", "--test", "--test-reporter=tap"];
  const tests = names.map((name) => `import "./${name}/definitions.test.ts";\n`);
  writeFileSync(join(cwd, "all.mjs"), tests.join("")); // one process loads the sources once
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, "all.mjs"], { cwd });
  expect(stdout).toContain(`# pass ${names.length}\n`);
});
