import { isDeepStrictEqual } from "node:util";
import type { Answer, History, ViewLife } from "./history.ts";
import { PlainFold } from "./plain-fold.ts";
import { crashShareMax, type Plan } from "./plan.ts";
import { type Entry, totalKey } from "./rules.ts";

/** Counts how often a check had something to judge. */
type Count = (what: string, times?: number) => void;

/** Describes each broken promise of the views. It knows their answers, and never looks at a checkpoint. */
export function* checkViews(history: History, plan: Plan, count: Count): Iterable<string> {
  const lives = history.lives.filter(({ answers }) => answers.length > 0);
  for (const life of lives) yield* checkAnswers(history, plan, life, count);
  for (const ofVersion of Map.groupBy(lives, ({ version }) => version).values()) {
    yield* checkAgreement(ofVersion, count);
    yield* checkContinuity(ofVersion, plan, count);
  }
}

/** The offsets at which the rules have changed, as an answer tells them. */
function changesOf({ entries }: Answer): readonly number[] {
  return entries.get(totalKey)?.migratedAt ?? [];
}

/** A view lacks nothing, never goes back, and equals a plain fold with the same changes of rules. */
function* checkAnswers(
  { sales }: History,
  { paddingBytes }: Plan,
  { name, version, answers }: ViewLife,
  count: Count,
): Iterable<string> {
  let plain: PlainFold | undefined;
  for (const answer of answers) {
    const { nextOffset, missed, entries } = answer;
    const changes = changesOf(answer);
    // The first version has saved a checkpoint before any other starts, so no other may fold the log from its beginning.
    if (changes.length !== version - 1)
      return yield `${name} has been migrated ${changes.length} times instead of ${version - 1}`;
    if (missed > 0) return yield `${name} lacks ${missed} events`;
    plain ??= new PlainFold(sales, changes, paddingBytes);
    if (nextOffset < plain.nextOffset)
      return yield `${name} has gone back from the offset ${plain.nextOffset} to ${nextOffset}`;
    const difference = describeDifference(entries, plain.advanceTo(nextOffset));
    if (difference !== undefined)
      return yield `${name} differs from a plain fold at the offset ${nextOffset}: ${difference}`;
    count("checkedAnswers");
  }
}

/** All views of a version give the same answer at the same offset. */
function* checkAgreement(lives: readonly ViewLife[], count: Count): Iterable<string> {
  const firstAt = new Map<number, { readonly name: string; readonly answer: Answer }>();
  for (const { name, answers } of lives) {
    for (const answer of answers) {
      const first = firstAt.get(answer.nextOffset) ?? { name, answer };
      firstAt.set(answer.nextOffset, first);
      if (first.name === name) continue;
      const difference = describeDifference(answer.entries, first.answer.entries);
      if (difference !== undefined)
        return yield `${name} disagrees with ${first.name} at the offset ${answer.nextOffset}: ${difference}`;
      count("agreements");
    }
  }
}

/** A version continues from its own checkpoint. It may convert an earlier one again only if the retention can have overtaken its own. */
function* checkContinuity(lives: readonly ViewLife[], plan: Plan, count: Count): Iterable<string> {
  const starts = lives.flatMap((life) =>
    life.answers.slice(0, 1).map((first) => ({ life, first })),
  );
  let before: { readonly changes: readonly number[]; readonly endedAt: number } | undefined;
  for (const { life, first } of starts.sort((a, b) => a.first.at - b.first.at)) {
    const changes = changesOf(first);
    if (before !== undefined && !isDeepStrictEqual(changes, before.changes)) {
      if (first.at - before.endedAt < crashShareMax * plan.retainMs)
        return yield `${life.name} has changed its rules at ${changes}, but its version had done so at ${before.changes}`;
      count("repeatedMigrations");
    }
    before = { changes, endedAt: Math.max(life.endedAt, before?.endedAt ?? 0) };
  }
}

function describeDifference(
  actual: ReadonlyMap<string, Entry>,
  expected: ReadonlyMap<string, Entry>,
): string | undefined {
  const keys = [...actual.keys(), ...expected.keys()];
  const key = keys.find((one) => !isDeepStrictEqual(actual.get(one), expected.get(one)));
  if (key === undefined) return undefined;
  return `"${key}" is ${show(actual.get(key))} instead of ${show(expected.get(key))}`;
}

function show(entry: Entry | undefined): string {
  return entry === undefined
    ? "absent"
    : JSON.stringify({ ...entry, padding: entry.padding.length });
}
