/**
 * The operations with which data nodes bring the records of names up to date. `engine/spaces/owners.ts` has the protocol.
 *
 * @module
 */

import { layout } from "@mosaik/primitives/internal";
import {
  defineRead,
  defineWrite,
  type Kind,
  noInput,
  ownersOf,
  type ReadContext,
  type ReadOperation,
  type WriteOperation,
} from "../../engine/operation.ts";
import { needToKeep, textOf } from "../../engine/rights.ts";
import { claimName, confirmName, wantName } from "../../engine/spaces/claim-operations.ts";
import { membersOf } from "../../engine/spaces/move.ts";
import { movesOf } from "../../engine/spaces/moves.ts";
import { namesCollection, type Subject, subjectOfUnit, unitOf } from "../../engine/spaces/names.ts";
import { recordedIn } from "../../engine/spaces/owners.ts";
import { subjectLayout } from "../../engine/spaces/subject-location.ts";
import { keyAfter, type ReadonlyTable, take, textKey } from "../../engine/table.ts";

/** The most names in a page. Each of them causes a request or two, which are all under way at once. */
const pageNamesMax = 256;

/**
 * The lists in which a space has names. A name passes through them in this order, so whoever reads them in this order
 * misses none: notes, permits and marks; collections; the set that is being moved; and what has been moved.
 */
export const nameLists = ["entries", "collections", "moving", "moved"] as const;

/** A name in one of the {@link nameLists}. In the default space, `recorded` is the space that its record names. */
export interface ListedName {
  readonly name: string;
  readonly recorded?: string | undefined;
}

const needs = () => [needToKeep];

/** Reads a page of the names that sort after `after`. An empty page is the last. */
export const listNames: ReadOperation<
  { readonly list: (typeof nameLists)[number]; readonly after: string },
  readonly ListedName[]
> = defineRead({
  name: "names.list",
  needs,
  input: layout.struct({ list: layout.oneOf(nameLists), after: layout.text() }),
  output: layout.list(
    layout.struct({ name: layout.text(), recorded: layout.optional(layout.text()) }),
  ),
  run: (table, { list, after }, context) => pageOfNames(table, list, after, context),
});

function pageOfNames(
  table: ReadonlyTable,
  list: (typeof nameLists)[number],
  after: string,
  context: ReadContext,
): ListedName[] {
  const moves = movesOf(context);
  const start = keyAfter(textKey(after));
  switch (list) {
    case "entries":
      return take(table, { start }, pageNamesMax).map(([key, entry]) => ({
        name: textOf(key),
        recorded: recordedIn(entry),
      }));
    case "collections":
      return context
        .collections({ start: keyAfter(after), limit: pageNamesMax })
        .map(({ name }) => ({ name }));
    case "moving":
      // A set is small enough for one page.
      return (moves.current === null || after !== "" ? [] : membersOf(moves.current.set))
        .filter(({ sort }) => sort !== "lock")
        .map((member) => ({ name: unitOf(member) }));
    case "moved":
      return moves.placedFrom(start, pageNamesMax).map((key) => ({ name: textOf(key) }));
  }
}

const step = { needs, allowance: "always", output: layout.nothing } as const;

/** Makes sure that a space confirms no claim that the default space may have lost. */
export const voidNotes: WriteOperation<null, void> = defineWrite({
  ...step,
  name: "names.void-notes",
  input: noInput,
  run: (_table, _input, context) => ownersOf(context).voidNotes(context),
});

/** Stores a record, or deletes it if `space` is the default space, unless it has changed after the version `after`. */
export const repairRecord: WriteOperation<
  { readonly subject: Subject; readonly space: string; readonly after: number },
  boolean
> = defineWrite({
  ...step,
  name: "names.repair",
  input: layout.struct({ subject: subjectLayout, space: layout.text(), after: layout.uint64 }),
  output: layout.flag,
  run: (_table, { subject, space, after }, context) =>
    ownersOf(context).record(subject, space, after, context),
});

/** Makes a space forget that a subject has left it, unless it has done so after the version `after`. */
export const forgetMove: WriteOperation<
  { readonly subject: Subject; readonly after: number },
  void
> = defineWrite({
  ...step,
  name: "names.forget-move",
  input: layout.struct({ subject: subjectLayout, after: layout.uint64 }),
  run: (_table, { subject, after }, context) => movesOf(context).forgetDeparture(subject, after),
});

/** Tells the default space that the names of another were read during an epoch. It has no effect in a later epoch. */
export const finishReading: WriteOperation<
  { readonly space: string; readonly epoch: number },
  void
> = defineWrite({
  ...step,
  name: "names.finish-reading",
  input: layout.struct({ space: layout.text(), epoch: layout.uint64 }),
  run: (_table, { space, epoch }, context) => {
    if (epoch === context.epoch) ownersOf(context).finishReading(space, context);
  },
});

/** The kind of {@link namesCollection}. */
export const namesKind: Kind = {
  name: "names",
  ownCollections: [namesCollection],
  operations: [
    wantName,
    claimName,
    confirmName,
    listNames,
    voidNotes,
    repairRecord,
    forgetMove,
    finishReading,
  ],
  // The mark of what is in use must stay, because a rebuild finds elections and schedules by their marks.
  expired: (_table, key, _entry, context) => {
    const subject = subjectOfUnit(textOf(key));
    if (subject.sort !== "collection" && movesOf(context).has(subject, context))
      ownersOf(context).mark(subject, context);
  },
};
