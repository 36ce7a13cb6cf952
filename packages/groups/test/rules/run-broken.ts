import { execFile } from "node:child_process";
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { packagesFolder } from "@mosaik/simulator/plant";
import { type BrokenRule, brokenRules } from "./broken-rules.ts";

const root = dirname(packagesFolder);
const vitest = dirname(createRequire(import.meta.url).resolve("vitest/package.json"));

/** The part of Vitest's JSON report that is read here. */
interface Report {
  readonly testResults: readonly {
    readonly assertionResults: readonly { readonly status: string; readonly title: string }[];
  }[];
}

/**
 * Runs the test of a rule with that rule broken, up to its first failure. A file that cannot be loaded fails no test.
 *
 * @returns The titles of the tests that have failed.
 */
export async function failuresWith(broken: BrokenRule, signal: AbortSignal): Promise<string[]> {
  const scratch = mkdtempSync(join(tmpdir(), "mosaik-rule-"));
  using _ = { [Symbol.dispose]: () => rmSync(scratch, { recursive: true }) };
  const report = join(scratch, "report.json");
  const args = [
    join(vitest, "vitest.mjs"),
    "run",
    ...selectionOf(broken),
    "--bail=1",
    "--reporter=json",
    `--outputFile=${report}`,
  ];
  const env = {
    ...process.env,
    NODE_OPTIONS: `--conditions=mosaik-source --import=${new URL("break-rule.ts", import.meta.url)}`,
    MOSAIK_BROKEN_RULE: `${brokenRules.indexOf(broken)}`,
    MOSAIK_BUNDLED: "", // patches apply only to the sources
    MOSAIK_COMPLETE: "", // the bug must be noticed on every change
  };
  const stderr = await new Promise<string>((resolve) =>
    execFile(process.execPath, args, { cwd: root, env, signal }, (_error, _stdout, text) =>
      resolve(text),
    ),
  );
  if (!existsSync(report)) throw new Error(`Vitest has written no report: ${stderr}`);
  const { testResults }: Report = JSON.parse(readFileSync(report, "utf8"));
  return testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status }) => status === "failed")
    .map(({ title }) => title);
}

/** The arguments that make Vitest run only this test. */
function selectionOf({ test, titles = "." }: BrokenRule): string[] {
  const [name, pattern] = test.endsWith(".txt") ? ["scenarios.test.ts", test] : [test, titles];
  // The shortest path, because the tests of the storage have a `faults.test.ts` too.
  const [file = name] = globSync(`packages/groups/{src,test}/**/${name}`, { cwd: root }).sort(
    (a, b) => a.length - b.length,
  );
  const project = name.endsWith(".integration.test.ts") ? "integration-shared" : "unit";
  return [file, `--project=${project}`, `--testNamePattern=${pattern}`];
}
