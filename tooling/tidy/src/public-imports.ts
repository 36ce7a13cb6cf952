import type { Rule, Violation } from "./violation.ts";

const internalImport =
  /(?:from|import|require)\s*\(?["']((?:@mosaik\/[\w-]+|mosaik)\/internal\b[^"']*)/;

/** Pages, examples and templates import no `/internal` entry point, because people copy their code. */
export const publicImports: Rule = ({ files }) => {
  const found: Violation[] = [];
  for (const [file, text] of files) {
    if (!isCopied(file)) continue;
    for (const [index, line] of text.split("\n").entries()) {
      const specifier = internalImport.exec(line)?.[1];
      if (specifier === undefined) continue;
      found.push({
        rule: "public-imports",
        file,
        line: index + 1,
        problem: `'${specifier}' is not part of the public API`,
        fix: "use a public name, or make this name public if users need it",
      });
    }
  }
  return found;
};

/** The tests of a template are copied with it, but the tests of the examples are our own. */
function isCopied(file: string): boolean {
  if (file.endsWith(".api.md")) return false; // a generated report
  if (file.endsWith(".md") || file.includes("/templates/")) return true;
  return file.startsWith("examples/") && !/\.test\.ts$|\/test\//.test(file);
}
