// The list, the set and the priority queue of the simulation: their calls, their models, and the check against the log.
import { isDeepStrictEqual } from "node:util";
import { overlaps } from "@mosaik/simulator/period";
import { defineList, definePriorityQueue, defineSet } from "mosaik";
import { z } from "zod";
import type { Step, StructureCall, StructureOperation, StructureResult } from "./events.ts";
import type { Journal } from "./journal.ts";

const keepHighest = 3;

export const Line = defineList("list", { schema: z.string() });
export const Members = defineSet("set", { schema: z.string() });
export const Ranking = definePriorityQueue("priority-queue", { schema: z.string(), keepHighest });

/** An entry of the priority queue as a text. Priorities have one digit, so these texts sort as the entries do. */
export function showRanked(entry: { priority: number; key: unknown; value: unknown }): string {
  return `${entry.priority} ${entry.key} ${entry.value}`;
}

/** The content of a structure, in the order in which it is iterated. */
type Items = readonly string[];

/** What a call does to a plain array, and what it returns. */
function model(items: Items, call: StructureCall): readonly [Items, StructureResult] {
  switch (call.method) {
    case "values":
      return [items, items];
    case "push":
      return [[...items, call.value], null];
    case "unshift":
      return [[call.value, ...items], null];
    case "insert":
      if (call.index > items.length) return [items, "REJECTED"];
      return [items.toSpliced(call.index, 0, call.value), null];
    case "shift":
    case "popMin":
      return [items.slice(1), items[0] ?? null];
    case "pop":
    case "popMax":
      return [items.slice(0, -1), items.at(-1) ?? null];
    case "has":
      return [items, items.includes(call.value)];
    case "add":
      return items.includes(call.value) ? [items, false] : [[...items, call.value].sort(), true];
    case "delete":
      return [items.filter((item) => item !== call.value), items.includes(call.value)];
    case "set": {
      const others = items.filter((item) => item.split(" ")[1] !== call.key);
      const kept = [...others, showRanked(call)].sort().slice(-keepHighest);
      return [kept, kept.includes(showRanked(call))];
    }
  }
}

/** The content of a structure from one change of the log until the next. */
interface Content {
  readonly items: Items;
  readonly step: Step;
  /** The content before the step, if the step is a write. */
  readonly before: Items | undefined;
}

/**
 * The list, the set and the priority queue are linearizable, and behave like their models.
 *
 * Each change in the log must be the work of a call of its own that was under way at the time, and each acknowledged call
 * must either have made such a change or have seen a content that existed while it ran. So no item is lost, added twice,
 * popped twice or popped out of order.
 */
export function* checkStructures(journal: Journal, steps: readonly Step[]): Generator<string> {
  for (const { name } of [Line, Members, Ranking]) {
    const contents = contentsOf(name, steps);
    const operations = [...journal.structureOperations.values()].filter(
      ({ structure }) => structure === name,
    );
    const authors = new Map<Content, StructureOperation>();

    // Several calls can fit one change, such as two adds of the same member. A call may therefore take the change of
    // another call, if that call can be given a different change (an augmenting path of a bipartite matching).
    const assign = (operation: StructureOperation, tried = new Set<Content>()): boolean =>
      contents.some((content) => {
        if (tried.has(content) || !canHaveMade(operation, content)) return false;
        tried.add(content);
        const rival = authors.get(content);
        if (rival !== undefined && !assign(rival, tried)) return false;
        authors.set(content, operation);
        return true;
      });

    for (const operation of operations.filter(({ outcome }) => outcome === "ok")) {
      if (!assign(operation) && !canHaveSeen(operation, contents, journal))
        yield `no content of the ${name} between its call and its return explains ${JSON.stringify(operation)}`;
    }
    for (const operation of operations) if (operation.outcome === "unknown") assign(operation);
    for (const content of contents) {
      const { before, items, step } = content;
      if (before !== undefined && !authors.has(content))
        yield `no call explains that the ${name} went from [${before}] to [${items}] at version ${step.version}`;
    }
  }
}

function contentsOf(name: string, steps: readonly Step[]): Content[] {
  const contents: Content[] = [];
  for (const step of steps) {
    // The keys of a list are its positions. The other two structures are ordered by their items.
    const keys = Object.keys(step.state).filter((key) => key.startsWith(`${name}/`));
    const items = keys.sort().map((key) => String(step.state[key]));
    if (name !== Line.name) items.sort();
    const before = step.cause === "epoch" ? undefined : contents.at(-1)?.items;
    if (!isDeepStrictEqual(items, before)) contents.push({ items, step, before });
  }
  return contents;
}

function canHaveMade(operation: StructureOperation, { before, items, step }: Content): boolean {
  const { call, calledAt, returnedAt, outcome, result } = operation;
  if (before === undefined || step.at < calledAt || step.at > returnedAt) return false;
  const [after, expected] = model(before, call);
  return (
    isDeepStrictEqual(after, items) &&
    (outcome === "unknown" || isDeepStrictEqual(result, expected))
  );
}

/** Whether a call can have returned its result without changing anything. */
function canHaveSeen(
  { call, calledAt, returnedAt, result }: StructureOperation,
  contents: readonly Content[],
  journal: Journal,
): boolean {
  // While data nodes change over to a restored state, some still serve the old one.
  const isInRestore = overlaps(journal.restores, calledAt, returnedAt);
  return contents.some(({ items, step }, place) => {
    const replacedAt = contents[place + 1]?.step.at ?? Number.POSITIVE_INFINITY;
    if (step.at > returnedAt || (replacedAt < calledAt && !isInRestore)) return false;
    return isDeepStrictEqual(model(items, call), [items, result]);
  });
}
