import { expect, it } from "vitest";
import type { ReleasedCommit } from "../../release/released.ts";
import { withRelease } from "../../release/version/released-list.ts";
import { fallbacksEnd } from "./fallbacks.ts";
import { parseRepository } from "./repository.ts";
import { rules } from "./rules.ts";
import type { Rule } from "./violation.ts";

const releaseOf = (commit: string): ReleasedCommit => ({
  commit,
  covers: "stored data and wire",
  level: 1,
  formatVersion: 1,
});
const releases = [releaseOf("0123456789abcdef"), releaseOf("mosaik@0.1.10")];

function problemsOf(rule: Rule, line: string): string[] {
  const repository = parseRepository(new Map([["packages/streams/src/a.ts", `\n${line}\n`]]));
  return rule(repository).map(({ line, problem }) => `${line}: ${problem}`);
}

it.each(["012345678", "mosaik@0.1.10"])("a fallback for %s ends with the next release", (name) => {
  const line = `// COMPAT(${name}): its consumers send no id.`;
  expect(problemsOf(fallbacksEnd(releases), line)).toEqual([]);
  const later = withRelease(releases, releaseOf("fedcba9876543210"), "published");
  expect(problemsOf(fallbacksEnd(later), line)).toEqual([
    `2: nodes of ${name} need not work beside this code any more`,
  ]);
});

it("`pnpm check` refuses a fallback for a release of ours that covers only stored data", () => {
  const all: Rule = (repository) =>
    Object.values(rules)
      .flatMap((rule) => rule(repository))
      .filter(({ rule }) => rule === "fallbacks");
  expect(problemsOf(all, "// COMPAT(849598e12): its consumers send no id.")).toEqual([
    "2: nodes of 849598e12 need not work beside this code any more",
  ]);
});

it.each(["abcdef012", "mosaik@0.1.1"])("a marker cannot name %s, which is no release", (name) => {
  expect(problemsOf(fallbacksEnd(releases), `// COMPAT(${name}): why`)).toEqual([
    `2: ${name} is not a release`,
  ]);
});

it.each([
  "// COMPAT: why",
  "// COMPAT 012345678: why",
  "// COMPAT(0123): why",
  "// COMPAT(012345678)",
  "/** compat(012345678): why */",
])("%s is malformed", (line) => {
  expect(problemsOf(fallbacksEnd(releases), line)).toEqual(["2: the marker is malformed"]);
});

it.each(['throw new MosaikError("INCOMPATIBLE", "")', "Write `// COMPAT(COMMIT): why`."])(
  "%s is no marker",
  (line) => expect(problemsOf(fallbacksEnd(releases), line)).toEqual([]),
);
