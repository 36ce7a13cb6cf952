// A template is a title with words in capitals in place of names and numbers, as in "NODE is behind in GROUP". The
// checks fill templates in, and `mosaik explain` and the manual print them as they are.

import { invariant } from "@mosaik/primitives/internal";
import { companionSeparator, defaultSpace } from "@mosaik/store/internal";
import type { ProblemDefinition, ProblemFacts } from "@mosaik/transport";

/** How a kind of problem appears in the verdict. */
export interface ProblemHeadline {
  /** The usual severity, which a check may replace. */
  readonly severity: ProblemDefinition["severity"];
  /** The templates of its titles. */
  readonly titles: readonly string[];
}

/** What a check knows about the title of a problem. */
export interface TitleParts {
  /** The text for each placeholder. The first template with exactly these placeholders is used. */
  readonly names?: Readonly<Record<string, string>>;
  /** Chooses among templates that have the same placeholders. */
  readonly template?: string | undefined;
  /** How many nodes or groups the title is about, if its grammar depends on that. */
  readonly count?: number;
}

/** Matches the placeholders of a template. */
export const placeholders = /N of N nodes|NODE and NODE|\b(?:N|[A-Z]{2,})\b/g;

const inflections = ["has|have", "does|do", "keeps|keep", "its|their", "leader|leaders"];

/** The singular and the plural of a word in a title, or only the word if it does not change. */
export function formsOf(word: string): string[] {
  return inflections.map((pair) => pair.split("|")).find((pair) => pair.includes(word)) ?? [word];
}

/** Fills in one of the templates of a kind of problem. */
export function formatTitle({ titles }: ProblemHeadline, parts: TitleParts): string {
  const { names = {}, count } = parts;
  const given = Object.keys(names).sort().join();
  const template =
    parts.template ?? titles.find((one) => (one.match(placeholders) ?? []).sort().join() === given);
  invariant(template !== undefined, `"${titles[0]}" has no form with the names ${given}`);
  const inflect = (word: string): string => formsOf(word)[count === 1 ? 0 : 1] ?? word;
  const inflected = count === undefined ? template : template.replaceAll(/\w+/g, inflect);
  return inflected.replaceAll(placeholders, (placeholder) => names[placeholder] ?? placeholder);
}

/** The severity and the templates of a problem that nodes report. A fact such as `table` becomes TABLE. */
export function headlineOf({ severity, title }: ProblemDefinition): ProblemHeadline {
  const renamed = { machine: "GROUP", group: "NAME", consumer: "NODE", member: "NODE" };
  // The default space and the queues of consumer groups have titles of their own.
  const variants = [{ space: defaultSpace }, { queue: `LOG${companionSeparator}NAME` }];
  const titles = variants.map((variant) => {
    const known: Record<string, string> = { ...renamed, ...variant };
    const get = (_: unknown, fact: string): string => known[fact] ?? fact.toUpperCase();
    return title(new Proxy<ProblemFacts>(known, { get }), "NODE");
  });
  return { severity, titles: [...new Set(titles)] };
}
