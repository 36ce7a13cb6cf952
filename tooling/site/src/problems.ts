import {
  type ExplainedProblem,
  explainedIn,
  problemSections,
} from "../../../packages/cli/src/commands/problem-pages/index.ts";
import { manual } from "../../../packages/cli/src/commands/problem-pages/page.ts";

/** The generated part of docs/reference/problems.md, which has a heading for each id. */
export function problemReference(): string {
  return Object.entries(problemSections)
    .flatMap(([heading, pages]) => [`## ${heading}`, ...explainedIn(pages).flatMap(paragraphsOf)])
    .join("\n\n");
}

function paragraphsOf({ id, severity, titles, text, see = [] }: ExplainedProblem): string[] {
  const links = see.map((title) => `[${title}](../${manual[title]})`);
  return [
    `### ${id}`,
    `${titles.map((title) => `*${title}*`).join(", or ")} (${severity})`,
    ...text,
    ...(links.length > 0 ? [`See ${links.join(", ")}.`] : []),
  ];
}
