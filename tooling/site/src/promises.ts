// Two pages collect what the guides promise, so that each promise is written only once.
import { posix } from "node:path";
import { moveLinks } from "./links.ts";
import { testMark, type WrittenPage, writtenPages } from "./manual.ts";

/** The sections of `docs/guarantees.md`: the last section of each guide. */
export function guaranteeSections(): string {
  return collect("docs/guarantees.md", (text) => {
    const [, section = ""] =
      /^## When something fails\n(.*?)(?=^## |(?![\s\S]))/ms.exec(text) ?? [];
    // An example stays in its guide, which has the context that it needs to run.
    return section
      .replace(testMark, "")
      .replace(/^```.*?^```\n\n?/gms, "")
      .trim();
  });
}

/** The sections of `docs/reference/promises.md`: each statement that has a test mark, with links to its tests. */
export function promiseSections(): string {
  return collect("docs/reference/promises.md", (text, page) =>
    text
      .split("\n")
      .flatMap(promisesIn)
      .map(({ statement, tests }) => {
        const links = tests.map((test) => {
          const path = posix.relative(posix.dirname(page.file), test);
          return `[${test.split("/").slice(-2).join("/")}](${path})`;
        });
        return `- ${statement} (${links.join(", ")})`;
      })
      .join("\n"),
  );
}

/** The text up to the end of the next sentence that has a mark. A mark may stand within that sentence, or after it. */
const markedSentences =
  /.*?<!--test:.*?(?:(?<=[.!?](?:\*\*)?(?: ?<!--test:\S+-->)*)(?= (?!<!--))|$)/g;

/** In a table the whole row is the promise. Elsewhere it is the text since the previous promise of its paragraph. */
function promisesIn(line: string): { statement: string; tests: string[] }[] {
  const parts = line.startsWith("|") ? [line] : (line.match(markedSentences) ?? []);
  return parts.flatMap((part) => {
    const tests = [...part.matchAll(testMark)].map(([, test = ""]) => test);
    const cells = part.replace(testMark, "").split(/(?<!\\)\|/);
    const said = cells.map((cell) => cell.trim()).filter((cell) => cell !== "");
    const statement = said.join(": ").replace(/^(?:[-,;]|\d+\.) /, "");
    return tests.length === 0 ? [] : [{ statement, tests: [...new Set(tests)] }];
  });
}

/** Makes a section of the page `to` for each written page of which `excerptOf` returns something. */
function collect(to: string, excerptOf: (text: string, page: WrittenPage) => string): string {
  const sections = writtenPages().flatMap((page) => {
    const name = posix.basename(page.file);
    const excerpt = excerptOf(page.text.replaceAll("](#", `](${name}#`), page);
    if (excerpt === "") return [];
    return moveLinks(
      `## ${page.title}\n\nFrom [${page.title}](${name}):\n\n${excerpt}`,
      page.file,
      to,
    );
  });
  return sections.join("\n\n");
}
