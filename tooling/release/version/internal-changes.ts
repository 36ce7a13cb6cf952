// Finds the changes behind `/internal` that could break a dependent which was released before them.
import type { Changeset } from "./inherited.ts";

/** A line of the last release's report that the present report does not have. */
export interface LostLine {
  /** The name of the declaration or export that the line belongs to. */
  readonly declaration: string;
  /** The line, after the lines that enclose it. */
  readonly text: string;
}

/**
 * Returns the lines of a package's report that were removed or changed, unless one of its changesets says why that is
 * safe: "Older dependents still work despite `a` and `b`, because …".
 */
export function unexplainedChanges(
  name: string,
  reports: { readonly released: string; readonly present: string },
  changesets: readonly Changeset[],
): LostLine[] {
  const explained = new Set(
    changesets
      .filter(({ releases }) => releases.some((one) => one.name === name && one.type !== "none"))
      .flatMap(({ summary }) => explainedIn(summary)),
  );
  const present = new Set(parseReport(reports.present).map(({ text }) => text));
  return parseReport(reports.released).filter(
    ({ declaration, text }) => !present.has(text) && !explained.has(declaration),
  );
}

function explainedIn(summary: string): string[] {
  const sentence = /Older dependents still work despite ([^.]+?) because [\w`]/g;
  return [...summary.replaceAll(/\s+/g, " ").matchAll(sentence)].flatMap(
    ([, names = ""]) => names.match(/(?<=`)[\w$]+(?=`)/g) ?? [],
  );
}

/** Lists the lines that declare something. Each keeps its context, because many types have the same member. */
function parseReport(report: string): LostLine[] {
  const code = report.split(/^```.*$/m)[1] ?? "";
  const lines: LostLine[] = [];
  let path: { readonly indent: number; readonly text: string }[] = [];
  for (const line of code.split("\n")) {
    // The last name in a list of exports has no comma until another is added.
    const text = line.trim().replace(/,$/, "");
    if (/^(\/\/|import |[\s});]*$)/.test(text)) continue;
    const indent = line.search(/\S/);
    // A line such as `}): Promise<void>;` continues the line that opened its bracket.
    const depth = text.startsWith("}") ? indent + 1 : indent;
    path = [...path.filter((outer) => outer.indent < depth), { indent: depth, text }];
    const texts = path.map((one) => one.text);
    lines.push({ declaration: declaredName(texts), text: texts.join(" ") });
  }
  return lines;
}

function declaredName([outermost = "", ...inner]: readonly string[]): string {
  // An entry point is a namespace with a list of exports, each of them `name` or `local as name`.
  const exported = outermost.includes("namespace entry_") ? inner[1] : undefined;
  if (exported !== undefined) return exported.replace(/.* /, "");
  const keyword = /\b(?:class|const|enum|function|interface|let|namespace|type) ([\w$]+)/;
  return keyword.exec(outermost)?.[1] ?? outermost;
}
