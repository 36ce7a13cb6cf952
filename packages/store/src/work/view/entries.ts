import { checkType, detached } from "@mosaik/primitives/internal";
import { SortedTree } from "@mosaik/primitives/internal/sorted-tree";
import { compareKeys } from "../../engine/table.ts";
import type { ViewDefinition } from "./define-view.ts";

/** The entries of a view, sorted by key. */
export type Entries<Value> = SortedTree<string, Value>;

/** Creates the entries of an empty view. */
export function newEntries<Value>(): Entries<Value> {
  return new SortedTree<string, Value>(compareKeys);
}

/**
 * Runs the functions of a view for one event. It returns the entry as the event leaves it, or
 * `undefined` if the event is ignored.
 *
 * @throws What the functions throw.
 */
export function reduceEvent<Event, Value, Info>(
  { key: keyOf, initial, reduce }: ViewDefinition<unknown, Event, Value, Info>,
  valueAt: (key: string) => Value | undefined,
  event: Event,
  info: Info,
): { readonly key: string; readonly value: Value | undefined } | undefined {
  return detached(() => {
    const key = keyOf(event, info);
    if (key === undefined) return undefined;
    checkType("the result of key()", "a string or undefined", key, typeof key === "string");
    const before = valueAt(key);
    return { key, value: reduce(before === undefined ? initial(key) : before, event, info) };
  });
}
