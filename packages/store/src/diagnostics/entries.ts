import type { Infer } from "@mosaik/primitives";
import type { KeyspaceMachine } from "../engine/machine.ts";
import type { Call } from "../engine/operation.ts";
import { findCollection, getCollection } from "./collections.ts";
import { type KindDisplay, layouts } from "./layouts.ts";
import { browseLimits } from "./limits.ts";
import type { EditEntriesAction, EntriesSection, EntryReport } from "./sections.ts";
import { valueText } from "./values.ts";

/** A page of the entries of a collection. @throws `RangeError` if the query does not suit its kind. */
export function describeEntries(
  machine: KeyspaceMachine,
  query: Infer<typeof EntriesSection.query>,
): Infer<typeof EntriesSection.value> {
  const collection = findCollection(machine, query.collection);
  if (collection === undefined) return { entries: [] };
  const { limit = browseLimits.rowsDefault, whole } = query;
  const entries: EntryReport[] = [];
  let length = 0;
  for (const row of layoutOf(collection).rows(machine.view(collection), query)) {
    const { cursor, key, value, priority, entry } = row;
    if (entries.length === limit) return { entries, next: cursor };
    const report: EntryReport = {
      ...(key !== undefined && { key }),
      ...(value !== undefined && valueText(collection, value, whole)),
      ...(priority !== undefined && { priority }),
      ...(entry.expiresAt !== 0 && { expiresAt: entry.expiresAt }),
      version: entry.version,
    };
    length += (key?.length ?? 0) + (report.value?.length ?? 0);
    if (length > browseLimits.pageLength && entries.length > 0) return { entries, next: cursor };
    entries.push(report);
  }
  return { entries };
}

/**
 * The calls that carry out an edit.
 *
 * @throws `RangeError` if there is no such collection, or if an entry does not suit its kind.
 */
export function editCalls(
  machine: KeyspaceMachine,
  { collection: name, change, entries }: Infer<typeof EditEntriesAction.input>,
): Call[] {
  const collection = getCollection(machine, name);
  const layout = layoutOf(collection);
  return entries.map((edit) => layout[change](collection, edit));
}

/** The number of entries that an edit has changed, given the outputs of its calls. */
export function countChanged(change: "set" | "delete", outputs: readonly unknown[]): number {
  // A delete returns what it has removed: true, a count or a value. A set returns nothing, or a count if it may be skipped.
  return outputs.filter((output) => (change === "delete" ? Boolean(output) : output !== 0)).length;
}

function layoutOf({ name, kind }: { readonly name: string; readonly kind: string }): KindDisplay {
  const layout = layouts.get(kind);
  if (layout === undefined)
    throw new RangeError(`"${name}" is a ${kind}, which has no entries to show or edit`);
  return layout;
}
