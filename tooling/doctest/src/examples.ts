import { readFileSync } from "node:fs";
import { join } from "node:path";

/** A fenced `ts` block of a document or a doc comment. It may have a title in brackets, such as `ts [mosaik]`. */
export interface Example {
  /** The file it stands in, relative to the repository. */
  readonly file: string;
  /** The line it begins at, from 1. */
  readonly line: number;
  readonly code: string;
  /** False for a program that runs until it is stopped, which cannot share a process with the others. */
  readonly ends: boolean;
}

/**
 * The examples of a file. A block that begins with a comment holding `not run` is left out: it shows
 * a shape, or needs a second process. So is a program of `examples/`, which has a test there: it begins with a
 * comment that says what to install. So is a file that begins with `// Save as`: the test of its page runs it.
 * So is an excerpt that begins with `// From examples/`, which a test there compares with its file.
 * One that begins with `// runs until` is only run if it stands on a page, in a process of its own.
 */
export function examplesOf(root: string, file: string): Example[] {
  const lines = readFileSync(join(root, file), "utf8").split("\n");
  const examples: Example[] = [];
  let block: string[] | undefined;
  let start = 0;
  for (const [index, line] of lines.entries()) {
    const text = file.endsWith(".md") ? line : line.replace(/^\s*\* ?/, "");
    if (block === undefined) {
      if (/^```ts( \[.+\])?$/.test(text.trim())) {
        block = [];
        start = index + 1;
      }
    } else if (text.trim() === "```") {
      const code = block.join("\n");
      const first = block[0]?.trim() ?? "";
      if (!first.startsWith("//") || !/not run|— npm install|Save as|From examples\//.test(first)) {
        const ends = !first.startsWith("// runs until");
        examples.push({ file, line: start, code, ends });
      }
      block = undefined;
    } else block.push(text);
  }
  return examples;
}
