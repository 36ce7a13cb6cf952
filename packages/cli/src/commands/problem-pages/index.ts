// The explanations of all problems, for `mosaik explain` and docs/reference/problems.md. They are kept apart from the
// definitions, which pages bundle. tooling/site/problems.test.ts checks that each definition has one that fits it.
import { checkedProblems } from "mosaik/internal";
import { eventLogPages } from "./event-logs.ts";
import { groupPages } from "./groups.ts";
import { jobPages } from "./jobs.ts";
import { nodePages } from "./nodes.ts";
import type { ProblemPage, ProblemPages } from "./page.ts";
import { storePages } from "./store.ts";
import { streamPages } from "./streams.ts";

/** The explanations by the headings of the reference. */
export const problemSections: Readonly<Record<string, ProblemPages>> = {
  "Nodes and their connections": nodePages,
  "The store and its disks": storePages,
  "Groups and elections": groupPages,
  "Functions, jobs and the outbox": jobPages,
  "Event logs, views and recorders": eventLogPages,
  "Streams and topics": streamPages,
};

/** An explanation with the id of its kind of problem. */
export type ExplainedProblem = { readonly id: string } & ProblemPage;

/** The explanations of all sections. */
export const explainedProblems: readonly ExplainedProblem[] = Object.values(
  problemSections,
).flatMap((pages) => Object.entries(pages).map(([id, page]) => ({ id, ...page })));

/**
 * Finds the explanations for the id of a kind (`group.halted`), the id of a problem in the verdict (`halted 5f0c91d2`),
 * or a title (`db-2 halted in ledger`). There are several if kinds share the beginning of their ids, or a title.
 */
export function findProblemPages(query: string): ExplainedProblem[] {
  const named = explainedProblems.filter(({ id }) => id === query.toLowerCase());
  if (named.length > 0) return named;
  const kinds = kindsOf(query);
  // The id of a node's own report is made of its title, which names its source if that is not trusted.
  const title = query.replace(/^reported /, "").replace(/, says .+$/, "");
  return explainedProblems.filter(
    ({ id, titles }) => kinds.includes(id) || titles.some((one) => patternOf(one).test(title)),
  );
}

/** The kinds of checked problems with the longest prefix that begins an id of the verdict. */
function kindsOf(id: string): string[] {
  const fitting = Object.entries(checkedProblems).filter(([, { prefix }]) =>
    `${id} `.startsWith(`${prefix} `),
  );
  const longest = Math.max(...fitting.map(([, { prefix }]) => prefix.length));
  return fitting.filter(([, { prefix }]) => prefix.length === longest).map(([kind]) => kind);
}

/** The words that differ between a title about one node or group, and the same title about several. */
const inflections = [
  "has|have",
  "does|do",
  "keeps|keep",
  "its|their",
  "node|nodes",
  "leader|leaders",
];

/** Matches the titles that a documented title stands for. In a network with several spaces, they may name the space. */
function patternOf(title: string): RegExp {
  const source = title.replaceAll(/[()]/g, "\\$&").replaceAll(/\w+/g, (word) => {
    if (/^(?:N|[A-Z]{2,})$/.test(word)) return ".+";
    return `(?:${inflections.find((forms) => forms.split("|").includes(word)) ?? word})`;
  });
  return new RegExp(`^${source}(?: in the space .+)?$`);
}
