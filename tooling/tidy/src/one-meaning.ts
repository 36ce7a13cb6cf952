import { exportedNames, lineOf } from "./repository.ts";
import type { Rule, Violation } from "./violation.ts";

/** Names that every package may export. */
const ofEachPackage = new Set(["version"]);

/** An exported name is declared once in all packages. */
export const oneMeaning: Rule = ({ modules }) => {
  const found: Violation[] = [];
  const firstFiles = new Map<string, string>();
  for (const { path, kind, ast } of modules.values()) {
    if (kind === "test" || kind === "outside") continue;
    // A browser has its own implementation of the same thing.
    if (/browser/.test(path)) continue;
    for (const statement of ast.statements) {
      for (const name of exportedNames(statement)) {
        const first = firstFiles.get(name) ?? path;
        firstFiles.set(name, first);
        if (first === path || ofEachPackage.has(name)) continue;
        const problem = `'${name}' is also exported by ${first}`;
        const fix = "give one of them a name of its own, or share it";
        found.push({ rule: "one-meaning", file: path, line: lineOf(ast, statement), problem, fix });
      }
    }
  }
  return found;
};
