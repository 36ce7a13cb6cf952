import { exportedNames, lineOf, type Repository } from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

/** Names that every package may export. */
const ofEachPackage = new Set(["version"]);

/** The declarations, as `file:line`, of each name that more than one file exports. */
function sharedNames({ modules }: Pick<Repository, "modules">): Map<string, string[]> {
  const declared = new Map<string, Map<string, number>>();
  for (const { path, kind, ast } of modules.values()) {
    if (kind === "test" || kind === "outside") continue;
    // A browser has its own implementation of the same thing.
    if (/browser/.test(path)) continue;
    for (const statement of ast.statements) {
      for (const name of exportedNames(statement)) {
        const files = declared.get(name) ?? new Map<string, number>();
        declared.set(name, files.set(path, files.get(path) ?? lineOf(ast, statement)));
      }
    }
  }
  const shared = [...declared].filter(
    ([name, files]) => files.size > 1 && !ofEachPackage.has(name),
  );
  return new Map(
    shared
      .map(([name, files]) => [name, [...files].map(([file, line]) => `${file}:${line}`)] as const)
      .sort(([one], [other]) => (one < other ? -1 : 1)),
  );
}

/** An exported name is declared once in all packages. */
export const oneMeaning: Rule = (repository) => {
  const found: Violation[] = [];
  for (const [name, [first = "", ...others]] of sharedNames(repository)) {
    for (const place of others) {
      const [file = "", line] = place.split(":");
      const problem = `'${name}' is also exported by ${first}`;
      const fix = "give one of them a name of its own, or share it";
      found.push({ rule: "one-meaning", file, line: Number(line), problem, fix });
    }
  }
  return found;
};
