import type { PrintFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { errorPages } from "../error-pages.ts";
import { CliError } from "../errors.ts";
import { Printer } from "../output/printer.ts";
import type { Line } from "../output/text.ts";
import { wrapLine } from "../output/wrap.ts";
import { type ExplainedProblem, findProblemPages } from "./problem-pages/index.ts";
import { manual } from "./problem-pages/page.ts";

/** Explanations of problems are prose, so they are wrapped in pipes and in wide terminals too. */
const columnsMax = 80;

/** Prints the explanation of an error code or a problem, or the list of all codes. */
export function explain(
  environment: Environment,
  code: string | undefined,
  options: PrintFlags,
): void {
  const printer = new Printer(environment, options, "table");
  if (code === undefined) {
    const rows = [...errorPages].map(([name, page]) => ({ code: name, ...page })).sort(byCode);
    return printer.list("codes", rows, [
      { title: "CODE", of: (row) => row.code },
      { title: "MEANING", of: (row) => row.meaning, holds: "prose" },
    ]);
  }
  const page = errorPages.get(code.toUpperCase());
  if (page === undefined) {
    const problems = findProblemPages(code);
    if (problems.length > 0) return printProblems(printer, problems);
    throw new CliError("NOT_FOUND", `unknown error code or problem '${code}'`, {
      hint: "mosaik explain",
    });
  }
  const facts = { code: code.toUpperCase(), ...page };
  printer.one(facts, () => [
    [{ text: facts.code, style: "bold" }],
    [{ text: page.meaning }],
    [{ text: `try: ${page.hint}` }],
  ]);
}

function printProblems(printer: Printer, problems: readonly ExplainedProblem[]): void {
  const columns = Math.min(columnsMax, printer.columns);
  const facts = problems.map(({ see = [], ...problem }) => ({
    ...problem,
    see: see.map((title) => `docs/${manual[title]}`),
  }));
  printer.one({ problems: facts }, () =>
    facts
      .flatMap(({ id, severity, titles, text, see }): Line[] => [
        [],
        [{ text: id, style: "bold" }, { text: ` (${severity})` }],
        ...titles.map((title) => [{ text: `- ${title}` }]),
        ...text.flatMap((paragraph) => [[], [{ text: paragraph.replaceAll("**", "") }]]),
        ...see.map((path) => [{ text: `docs: ${path}` }]),
      ])
      .slice(1)
      .flatMap((line) => wrapLine(line, columns)),
  );
}

function byCode(a: { readonly code: string }, b: { readonly code: string }): number {
  return a.code < b.code ? -1 : 1;
}
