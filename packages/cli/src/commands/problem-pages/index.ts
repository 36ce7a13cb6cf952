// The explanations of all problems, for `mosaik explain` and docs/reference/problems.md. They are kept apart from the
// definitions, which pages bundle. tooling/site/problems.test.ts checks that each definition has one.
import { adapterProblemKinds } from "@mosaik/adapters/internal";
import { discoveryProblemKinds } from "@mosaik/discovery/internal";
import { functionProblemKinds } from "@mosaik/functions/internal";
import { groupProblemKinds } from "@mosaik/groups/internal";
import { storeProblemKinds } from "@mosaik/store/internal";
import { streamProblemKinds } from "@mosaik/streams/internal";
import { transportProblemKinds } from "@mosaik/transport/internal";
import {
  checkedProblems,
  formsOf,
  headlineOf,
  type ProblemHeadline,
  placeholders,
} from "mosaik/internal";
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

/** An explanation with the id, the severity and the titles of its kind of problem. */
export type ExplainedProblem = { readonly id: string } & ProblemHeadline & ProblemPage;

const reported = [
  transportProblemKinds,
  discoveryProblemKinds,
  streamProblemKinds,
  functionProblemKinds,
  groupProblemKinds,
  storeProblemKinds,
  adapterProblemKinds,
].flatMap((list) => list());

/** A kind that is both reported and checked has all its titles in `checkedProblems`, so that entry wins. */
const headlines = new Map<string, ProblemHeadline>([
  ...reported.map((definition) => [definition.name, headlineOf(definition)] as const),
  ...Object.entries(checkedProblems),
]);

/** The explanations of one section, of those problems that the installed packages define. */
export function explainedIn(pages: ProblemPages): ExplainedProblem[] {
  return Object.entries(pages).flatMap(([id, page]) => {
    const kind = headlines.get(id);
    return kind === undefined ? [] : { id, severity: kind.severity, titles: kind.titles, ...page };
  });
}

/** The explanations of all sections. */
export const explainedProblems = Object.values(problemSections).flatMap(explainedIn);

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

/** Matches the titles that a template stands for. */
function patternOf(template: string): RegExp {
  const source = template
    .replaceAll(/[()]/g, "\\$&")
    .replaceAll(placeholders, (placeholder) => placeholder.replaceAll(/N nodes|[A-Z]+/g, ".+"))
    .replaceAll(/\w+/g, (word) => `(?:${formsOf(word).join("|")})`);
  return new RegExp(`^${source}$`);
}
