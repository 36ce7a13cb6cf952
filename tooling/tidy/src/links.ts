import { posix } from "node:path";
import type { Rule, Violation } from "./violation.ts";

/** Links between documents lead to a file or folder, and to a heading that exists. */
export const linksLead: Rule = ({ files }) => {
  const paths = [...files.keys()];
  const found: Violation[] = [];
  for (const [file, text] of files) {
    if (!file.endsWith(".md")) continue;
    for (const [index, line] of text.split("\n").entries()) {
      for (const [, link = ""] of line.matchAll(/\]\((?!\w+:)([^)\s]+)\)/g)) {
        const [path = "", heading] = link.split("#");
        const target = path === "" ? file : posix.join(posix.dirname(file), path);
        const document = files.get(target);
        const exists = document !== undefined || paths.some((one) => one.startsWith(`${target}/`));
        const isThere = heading === undefined || headingsOf(document ?? "").includes(heading);
        if (exists && isThere) continue;
        const problem = `'${link}' leads nowhere`;
        found.push({ rule: "links", file, line: index + 1, problem, fix: "correct the link" });
      }
    }
  }
  return found;
};

/** Each claim of SECURITY.md, an item of the list under “What holds”, has the mark of a test that exists. */
export const claimsTested: Rule = ({ files }) => {
  const file = "SECURITY.md";
  const found: Violation[] = [];
  let isClaim = false;
  for (const [index, line] of (files.get(file) ?? "").split("\n").entries()) {
    if (line.startsWith("## ")) isClaim = line === "## What holds";
    if (!isClaim || !line.startsWith("- ")) continue;
    const tests = [...line.matchAll(/<!--test:(\S+?)-->/g)].map(([, path = ""]) => path);
    if (tests.length > 0 && tests.every((path) => files.has(path))) continue;
    const problem = "a claim without a test, or with a test that does not exist";
    const fix = "put <!--test:PATH--> after it, with the path from the repository's root";
    found.push({ rule: "claims", file, line: index + 1, problem, fix });
  }
  return found;
};

/** The anchors of the headings of a document, as GitHub makes them. */
function headingsOf(text: string): string[] {
  return [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}
