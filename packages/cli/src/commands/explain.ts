import type { PrintFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { errorPages } from "../error-pages.ts";
import { CliError } from "../errors.ts";
import { Printer } from "../output/printer.ts";

/** Prints the explanation of an error code, or the list of all codes. */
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
    throw new CliError("NOT_FOUND", `unknown error code '${code}'`, { hint: "mosaik explain" });
  }
  const facts = { code: code.toUpperCase(), ...page };
  printer.one(facts, () => [
    [{ text: facts.code, style: "bold" }],
    [{ text: page.meaning }],
    [{ text: `try: ${page.hint}` }],
  ]);
}

function byCode(a: { readonly code: string }, b: { readonly code: string }): number {
  return a.code < b.code ? -1 : 1;
}
