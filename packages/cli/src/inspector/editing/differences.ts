import { isPlainObject } from "@mosaik/primitives/internal";
import { diffArrays } from "diff";
import { fieldsOfError, isIdentifier, typeOf, writeLiteral } from "./write-literal.ts";

/** One place at which two values differ. */
export interface Difference {
  /** Such as `value.limits.get("day")`. */
  readonly path: string;
  /** Such as `100n → "100"`, or `added 7`. */
  readonly change: string;
}

/** What an edit does to a value. */
export interface Comparison {
  readonly differences: Difference[];
  /** The places whose type changes, and the new parts whose type none of their neighbours has. */
  readonly typeChanges: Difference[];
}

/** The most characters that are shown of one side of a difference. */
const excerptLengthMax = 160;
/** Aligning two lists takes quadratic time in the number of edits. Beyond this many, they are compared by position. */
const alignedEditsMax = 1_000;

/** Compares two values. The order of the fields of an object does not count, because some codecs sort them. */
export function compareValues(before: unknown, after: unknown): Comparison {
  const found: Comparison = { differences: [], typeChanges: [] };
  compare(found, "value", before, after);
  return found;
}

/** Describes a new value, and compares its types with those of other values of its collection. */
export function compareNewValue(value: unknown, neighbours: readonly unknown[]): Comparison {
  const found: Comparison = { differences: [], typeChanges: [] };
  add(found, "value", value, neighbours);
  return found;
}

/** Compares the types of a new key with those of other keys. The parts of a tuple are compared by their position. */
export function compareKeyTypes(
  key: unknown,
  others: readonly unknown[],
  path = "key",
): Difference[] {
  const typeOfKey = (one: unknown): string =>
    Array.isArray(one) ? `a tuple of ${one.length}` : typeOf(one);
  const type = typeOfKey(key);
  const alike = others.filter((other) => typeOfKey(other) === type);
  if (alike.length === 0) {
    const types = [...new Set(others.map(typeOfKey))].join(", ");
    return others.length === 0 ? [] : [{ path, change: `${type}, where the others have ${types}` }];
  }
  const tuples = alike.map(itemsOf);
  return itemsOf(key).flatMap((part, at) =>
    compareKeyTypes(
      part,
      tuples.map((tuple) => tuple[at]),
      `${path}[${at}]`,
    ),
  );
}

function compare(found: Comparison, path: string, before: unknown, after: unknown): void {
  const [oldText, newText] = [line(before), line(after)];
  if (oldText === newText) return;
  const [oldType, newType] = [typeOf(before), typeOf(after)];
  if (oldType !== newType) found.typeChanges.push({ path, change: `${oldType} → ${newType}` });
  else if (Array.isArray(before) || before instanceof Set) {
    compareItems(found, path, itemsOf(before), itemsOf(after));
    return;
  } else if (isPlainObject(before) || before instanceof Map || before instanceof Error) {
    compareParts(found, path, before, after);
    return;
  }
  let same = 0;
  while (oldText[same] === newText[same]) same++;
  // A change at the end of a long string must be in sight.
  const from = same < excerptLengthMax / 2 ? 0 : same - 20;
  found.differences.push({ path, change: `${excerpt(oldText, from)} → ${excerpt(newText, from)}` });
}

function compareParts(found: Comparison, path: string, before: unknown, after: unknown): void {
  const [oldParts, newParts] = [partsOf(before), partsOf(after)];
  const isMap = before instanceof Map;
  for (const [step, part] of oldParts) {
    if (newParts.has(step)) compare(found, path + step, part, newParts.get(step));
    else found.differences.push({ path: path + step, change: `removed ${excerpt(line(part))}` });
  }
  const neighbours = isMap ? [...before.values()] : [];
  for (const [step, part] of newParts)
    if (!oldParts.has(step)) add(found, path + step, part, neighbours);
  if (!isMap || !(after instanceof Map)) return;
  const oldKeys = [...before.keys()];
  const known = new Set(oldKeys.map(line));
  for (const key of after.keys())
    if (!known.has(line(key))) checkTypes(found, `the key ${line(key)} of ${path}`, key, oldKeys);
  const kept = [...oldParts.keys()].filter((step) => newParts.has(step));
  if (
    [...newParts.keys()].filter((step) => oldParts.has(step)).some((step, at) => step !== kept[at])
  )
    found.differences.push({ path, change: "the order of its keys changes" });
}

/** Aligns two lists, so that an insertion or a move does not show as a change of all that follows. */
function compareItems(found: Comparison, path: string, before: unknown[], after: unknown[]): void {
  const [oldTexts, newTexts] = [before.map(line), after.map(line)];
  const runs = diffArrays(oldTexts, newTexts, { maxEditLength: alignedEditsMax });
  // A gap has the indexes that were removed and added between two runs of equal items.
  let gap = { removed: runs ? [] : [...before.keys()], added: runs ? [] : [...after.keys()] };
  const gaps = [gap];
  let [oldAt, newAt] = [0, 0];
  for (const { added, removed, count } of runs ?? []) {
    for (let left = count; left > 0; left--) {
      if (removed) gap.removed.push(oldAt);
      if (added) gap.added.push(newAt);
      if (!added) oldAt++;
      if (!removed) newAt++;
    }
    if (added || removed) continue;
    gap = { removed: [], added: [] };
    gaps.push(gap);
  }

  const removedByText = Map.groupBy(
    runs ? gaps.flatMap(({ removed }) => removed) : [],
    (at) => oldTexts[at],
  );
  const [movedFrom, movedTo] = [new Set<number>(), new Set<number>()];
  for (const to of gaps.flatMap(({ added }) => added)) {
    const from = removedByText.get(newTexts[to])?.shift();
    if (from === undefined) continue;
    movedFrom.add(from);
    movedTo.add(to);
    found.differences.push({ path: `${path}[${to}]`, change: `moved here from [${from}]` });
  }
  for (const each of gaps) {
    const removed = each.removed.filter((at) => !movedFrom.has(at));
    const added = each.added.filter((at) => !movedTo.has(at));
    for (const [nth, at] of added.entries()) {
      const from = removed[nth];
      if (from === undefined) add(found, `${path}[${at}]`, after[at], before);
      else compare(found, `${path}[${at}]`, before[from], after[at]);
    }
    for (const at of removed.slice(added.length))
      found.differences.push({
        path: `${path}[${at}]`,
        change: `removed ${excerpt(line(before[at]))}`,
      });
  }
}

function add(found: Comparison, path: string, part: unknown, neighbours: readonly unknown[]): void {
  found.differences.push({ path, change: `added ${excerpt(line(part))}` });
  checkTypes(found, path, part, neighbours);
}

/** Notes where a new part has a type that its neighbours do not have at the same place. */
function checkTypes(
  found: Comparison,
  path: string,
  part: unknown,
  neighbours: readonly unknown[],
): void {
  if (neighbours.length === 0) return;
  const type = typeOf(part);
  if (!neighbours.some((other) => typeOf(other) === type)) {
    const others = [...new Set(neighbours.map(typeOf))].join(", ");
    found.typeChanges.push({ path, change: `${type}, where the others have ${others}` });
    return;
  }
  if (typeof part !== "object") return;
  const alike = neighbours.filter((other) => typeOf(other) === type).slice(0, neighboursMax);
  if (isPlainObject(part)) {
    const others = alike.map(partsOf);
    for (const [step, field] of partsOf(part)) {
      const fields = others.filter((other) => other.has(step)).map((other) => other.get(step));
      checkTypes(found, path + step, field, fields);
    }
    return;
  }
  const items = alike.flatMap(itemsOf);
  if (part instanceof Map)
    for (const [step, item] of partsOf(part)) checkTypes(found, path + step, item, items);
  else
    for (const [at, item] of itemsOf(part).entries())
      checkTypes(found, `${path}[${at}]`, item, items);
}

/** The most neighbours into which {@link checkTypes} looks. */
const neighboursMax = 50;

function itemsOf(value: unknown): unknown[] {
  const hasItems = Array.isArray(value) || value instanceof Set || value instanceof Map;
  return hasItems ? [...value.values()] : [];
}

/** The fields of an object or an error, or the values of a map, by the step of the path that leads to each. */
function partsOf(value: unknown): Map<string, unknown> {
  const parts = new Map<string, unknown>();
  if (value instanceof Map) {
    // Two keys that are objects can look the same.
    for (const [key, entries] of Map.groupBy(value, ([key]) => line(key)))
      for (const [nth, [, part]] of entries.entries())
        parts.set(`.get(${key})${nth === 0 ? "" : `#${nth + 1}`}`, part);
    return parts;
  }
  const fields: object = value instanceof Error ? fieldsOfError(value) : Object(value);
  for (const [name, part] of Object.entries(fields))
    parts.set(isIdentifier(name) ? `.${name}` : `[${line(name)}]`, part);
  return parts;
}

function line(value: unknown): string {
  return writeLiteral(value, "comparable");
}

function excerpt(text: string, from = 0): string {
  const end = from + excerptLengthMax;
  return `${from > 0 ? "…" : ""}${text.slice(from, end).toWellFormed()}${end < text.length ? "…" : ""}`;
}
