import type { Repository } from "./repository.ts";
import type { Violation } from "./violation.ts";

const rule = "error-codes";
const listFile = "packages/primitives/src/error-codes.ts";

/** A member of the union `ErrorCode`, with the end of its doc comment if it has one. */
const member = /(\*\/\s*)?\| "([A-Z_]+)"/g;
/** A place that creates an error with a code. */
const creation = /(?:new \w+Error\(\s*|\bcode: )"([A-Z_]+)"/g;
/** Places that name a code where the type checker does not see it: assertions, comparisons and docs. */
const mention = /(?:\bcode(?::| [!=]==|\)\.toBe\() ?"|@throws `|\berror\[)([A-Z][A-Z_]{3,})["`\]]/g;
/** The codes of Node and of the operating system. */
const systemCode = /^(E[A-Z]+|EAI_[A-Z]+|ERR_[A-Z_]+|MODULE_NOT_FOUND)$/;

/**
 * Every error code has a doc comment and is thrown somewhere, and nothing compares an error with a
 * code that does not exist. Such a comparison would be false forever, in silence.
 */
export function errorCodes({ files, modules }: Repository): Violation[] {
  const thrown = new Set<string | undefined>();
  for (const { kind, ast } of modules.values()) {
    if (kind === "test" || kind === "outside") continue;
    for (const [, code] of ast.text.matchAll(creation)) thrown.add(code);
  }

  const violations: Violation[] = [];
  const report = (file: string, at: number, problem: string, fix: string): void => {
    const line = (files.get(file) ?? "").slice(0, at).split("\n").length;
    violations.push({ rule, file, line, problem, fix });
  };

  const known = new Set<string>();
  for (const match of (files.get(listFile) ?? "").matchAll(member)) {
    const [text, comment, code = ""] = match;
    const at = match.index + text.length;
    known.add(code);
    if (comment === undefined) {
      report(listFile, at, `${code} has no doc comment`, "say what happened and what to do");
    }
    if (!thrown.has(code)) report(listFile, at, `${code} is never thrown`, "remove it");
  }

  // The responses of the gateway have a few codes that no `MosaikError` has.
  const problems = files.get("packages/adapters/src/gateway/problem.ts") ?? "";
  const httpCodes = /type HttpCode =[^;]*/.exec(problems)?.[0] ?? "";
  for (const [file, text] of files) {
    if (file.startsWith("tooling/tidy/")) continue;
    for (const { 1: code = "", index } of text.matchAll(mention)) {
      if (known.has(code) || systemCode.test(code)) continue;
      if (
        /^packages\/adapters\/(src|test)\/gateway\//.test(file) &&
        httpCodes.includes(`"${code}"`)
      )
        continue;
      report(file, index, `there is no error code ${code}`, `use a code of ${listFile}`);
    }
  }
  return violations;
}
