/**
 * How a frozen set is read at the source and stored at the target. Entries are copied as the engine holds them, as a
 * backup copies them: with their versions and expiries, and whether or not they have expired.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import {
  ByteReader,
  concatBytes,
  formatBytes,
  type Layout,
  layout,
  writeBytes,
} from "@mosaik/primitives/internal";
import { collectionNameMax, moveLimits, pageEntriesMax } from "../../config.ts";
import {
  type BoundName,
  type Bounds,
  boundsLayout,
  configuredLayout,
} from "../../engine/bounds.ts";
import {
  type CollectionInfo,
  defineRead,
  defineWrite,
  entryLayout,
  type Kind,
  keyLayout,
  type ReadContext,
  type ReadOperation,
  type WriteOperation,
} from "../../engine/operation.ts";
import { isInSet, type Move, type MoveSet, moveSetLayout } from "../../engine/spaces/move.ts";
import { movesOf } from "../../engine/spaces/moves.ts";
import type { Subject } from "../../engine/spaces/names.ts";
import { subjectLayout } from "../../engine/spaces/subject-location.ts";
import type { StoredCollection } from "../../engine/stored-collection.ts";
import { type Entry, type Key, keyAfter, keyRange, prefixRange } from "../../engine/table.ts";
import {
  decodeSchedule,
  isDropped,
  ownerOfSchedule,
  replaceSchedule,
  type StoredSchedule,
  scheduleId,
  scheduleKeys,
  schedulesCollection,
  storedScheduleLayout,
} from "../../jobs/schedule/record-operations.ts";
import {
  activateSet,
  beginSeek,
  callOffMove,
  checkMove,
  collectionsIn,
  commitMove,
  discardSet,
  expectSet,
  forgetSet,
  freezeSet,
  getMoveState,
  moveIn,
  movesCollection,
  needsOfMove,
  obstaclesIn,
  reportProgress,
  stopLeases,
} from "./operations.ts";

/** A collection with all that its record in the inventory has to take along. */
export interface MovedCollection extends CollectionInfo {
  readonly bounds?: Bounds | undefined;
  readonly configured: readonly BoundName[];
  readonly affinities: readonly string[];
  /** The peer against whose quota the record counts, if any. */
  readonly payer?: string | undefined;
}

/** What a space has of a set. */
export interface SetSurvey {
  readonly collections: readonly MovedCollection[];
  /** The number of their records in the engine and the size of those, from which each space computes its quota. */
  readonly records: number;
  readonly recordBytes: number;
  readonly obstacles: readonly string[];
}

const movedLayout: Layout<MovedCollection> = layout.struct({
  name: layout.text(collectionNameMax),
  kind: layout.text(),
  codec: layout.text(),
  bounds: layout.optional(boundsLayout),
  configured: configuredLayout,
  entries: layout.uint(),
  bytes: layout.uint(),
  affinities: layout.list(layout.text(), moveLimits.affinities + 1), // with `furtherAffinities`
  payer: layout.optional(layout.text(64)),
});

/** Describes what a space has of a set. With a `role`, it also looks for obstacles, such as too little room. */
export const surveySet: ReadOperation<
  {
    readonly set: MoveSet;
    readonly role?: "source" | "target" | undefined;
    readonly needed?: Pick<SetSurvey, "records" | "recordBytes"> | undefined;
  },
  SetSurvey
> = defineRead({
  name: "move.survey",
  needs: needsOfMove,
  input: layout.struct({
    set: moveSetLayout,
    role: layout.optional(layout.oneOf(["source", "target"])),
    needed: layout.optional(layout.struct({ records: layout.uint(), recordBytes: layout.uint() })),
  }),
  output: layout.struct({
    collections: layout.list(movedLayout),
    records: layout.uint(),
    recordBytes: layout.uint(),
    obstacles: layout.list(layout.text()),
  }),
  run: (_table, { set, role, needed }, context) => {
    const { store, quota } = movesOf(context);
    const stored = collectionsIn(context, set);
    const sum = (size: "records" | "recordBytes") =>
      stored.reduce((all, one) => all + one[size], 0);
    const obstacles = role === undefined ? [] : obstaclesIn(context, set, role);
    const bytes = needed ? quota.sizeOf(needed) : 0;
    const free = quota.reachableBytes - quota.usedBytes;
    if (bytes > 0 && bytes > free)
      obstacles.push(
        `the set needs ${formatBytes(bytes)}, but the quota of the target has only ${formatBytes(Math.max(0, free))} left`,
      );
    const collections = stored.map((one) => ({ ...one, payer: store.payerOf(one, undefined) }));
    return { collections, records: sum("records"), recordBytes: sum("recordBytes"), obstacles };
  },
});

/** Lists what the collections after a name have been used with, as units. An empty page is the last. */
export const readAffinities: ReadOperation<
  string,
  readonly (readonly [name: string, affinities: readonly string[]])[]
> = defineRead({
  name: "move.affinities",
  needs: needsOfMove,
  input: layout.text(collectionNameMax),
  output: layout.list(layout.tuple(layout.text(), layout.list(layout.text()))),
  run: (_table, after, context) =>
    context
      .collections({ start: keyAfter(after), limit: moveLimits.affinitiesPage })
      .map(
        ({ name }) =>
          [name, movesOf(context).store.inventory.peek(name)?.affinities ?? []] as const,
      ),
});

/** Creates a collection at the target, unless it is there. */
export const receiveCollection: WriteOperation<
  { readonly id: number; readonly collection: MovedCollection },
  void
> = defineWrite({
  name: "move.receive",
  needs: needsOfMove,
  allowance: "always",
  input: layout.struct({ id: layout.uint64, collection: movedLayout }),
  output: layout.nothing,
  run: (_table, { id, collection }, context) => {
    const { store } = movesOf(context);
    checkMember(context, id, { sort: "collection", name: collection.name }, "arriving");
    if (store.find(collection) !== undefined) return;
    const { payer: peer } = collection;
    context.payer = peer === undefined ? undefined : { peer, quotaBytes: Number.POSITIVE_INFINITY };
    store.recreate(collection);
  },
});

/** Where a page begins: at a key, and for a value that is larger than a page, at one of its bytes. */
export interface CopyCursor {
  readonly key: Key;
  readonly offset: number;
}

/** An entry, or a part of its value, and the peer against whose quota it counts. */
type CopiedEntry = readonly [key: Key, entry: Entry, payer: string | undefined];

const copiedLayout: Layout<CopiedEntry> = layout.tuple(
  keyLayout,
  entryLayout,
  layout.optional(layout.text(64)),
);
const cursorLayout: Layout<CopyCursor> = layout.struct({ key: keyLayout, offset: layout.uint() });
const pageFields = { id: layout.uint64, name: layout.text(collectionNameMax), start: cursorLayout };

interface PageStart {
  readonly id: number;
  readonly name: string;
  readonly start: CopyCursor;
}

/** Some entries of a collection. They are encoded, because the driver only passes them on. */
export interface CopyPage {
  readonly entries: Uint8Array;
  /** The size of their keys and values. */
  readonly bytes: number;
  readonly next?: CopyCursor | undefined;
}

/** Reads a page of a frozen collection. */
export const readCopy: ReadOperation<PageStart, CopyPage> = defineRead({
  name: "move.read",
  needs: needsOfMove,
  input: layout.struct(pageFields),
  output: layout.struct({
    entries: layout.bytes(),
    bytes: layout.uint(),
    next: layout.optional(cursorLayout),
  }),
  run: (_table, { id, name, start }, context) => {
    const { store } = movesOf(context);
    checkMember(context, id, { sort: "collection", name }, "frozen", "moved");
    const collection = stored(store.inventory.peek(name));
    let next: CopyCursor | undefined;
    let [count, bytes] = [0, 0];
    const entries = writeBytes((page) => {
      for (const [key, entry] of store.scan(collection, { start: start.key })) {
        const offset = count === 0 ? start.offset : 0;
        next = { key, offset };
        if (count++ === moveLimits.pageEntries || page.length >= moveLimits.pageBytes) return;
        const { version, expiresAt, value: whole } = entry;
        const value = whole.subarray(offset, offset + moveLimits.pageBytes);
        copiedLayout.write(page, [
          key,
          { value, version, expiresAt },
          store.payerOf(collection, key),
        ]);
        bytes += value.length + (offset === 0 ? key.length : 0);
        next = { key, offset: offset + value.length };
        if (next.offset < whole.length) return;
      }
      next = undefined;
    });
    return { entries, bytes, next };
  },
});

/** Stores a page at the target. */
export const writeCopy: WriteOperation<PageStart & { readonly entries: Uint8Array }, void> =
  defineWrite({
    name: "move.write",
    needs: needsOfMove,
    allowance: "always",
    input: layout.struct({ ...pageFields, entries: layout.bytes() }),
    output: layout.nothing,
    run: (_table, { id, name, start, entries }, context) => {
      const { store, quota } = movesOf(context);
      checkMember(context, id, { sort: "collection", name }, "arriving");
      const collection = stored(store.inventory.open(name));
      // The copy may be faster than the share that follows it.
      if (quota.usedBytes > quota.reachableBytes) throw quota.refusal(entries.length);
      // What is adopted cannot be undone, so the whole page is decoded first.
      const page: CopiedEntry[] = [];
      for (
        const reader = new ByteReader(entries);
        reader.left > 0 && page.length < moveLimits.pageEntries;
      )
        page.push(copiedLayout.read(reader));
      for (const [at, [key, entry, payer]] of page.entries()) {
        const offset = at === 0 ? start.offset : 0;
        const isPart = offset > 0 || entry.value.length === moveLimits.pageBytes;
        const before = (isPart && store.get(collection, key)?.value) || new Uint8Array();
        // A part that is repeated must not shorten its value.
        if (before.length !== offset) continue;
        const value = offset === 0 ? entry.value : concatBytes(before, entry.value);
        store.adopt(collection, key, { ...entry, value }, payer);
      }
      // After the commit, the writes wait here if the copy has to be repeated.
      movesOf(context).noteProgress();
    },
  });

/** A schedule with the encoded job that it adds, if it belongs to a queue. */
interface CopiedSchedule {
  readonly record: StoredSchedule;
  readonly job?: Uint8Array | undefined;
}

const scheduleLayout: Layout<CopiedSchedule> = layout.struct({
  record: storedScheduleLayout,
  job: layout.optional(layout.bytes()),
});

/** Some schedules, and the key after which more may follow. */
export interface SchedulesPage {
  readonly schedules: readonly CopiedSchedule[];
  readonly last?: Key | undefined;
}

/** Reads a page of the schedules of a frozen queue, or the record of a frozen schedule. */
export const readScheduleCopy: ReadOperation<
  { readonly id: number; readonly owner: Subject; readonly after: Key },
  SchedulesPage
> = defineRead({
  name: "move.read-schedules",
  needs: needsOfMove,
  input: layout.struct({ id: layout.uint64, owner: subjectLayout, after: keyLayout }),
  output: layout.struct({
    schedules: layout.list(scheduleLayout),
    last: layout.optional(keyLayout),
  }),
  run: (_table, { id, owner, after }, context) => {
    checkMember(context, id, owner, "frozen", "moved");
    const table = context.table(schedulesCollection);
    const range =
      owner.sort === "collection"
        ? prefixRange(scheduleKeys.record + scheduleId(owner.name))
        : keyRange(scheduleKeys.record + scheduleId("", owner.name));
    const schedules: CopiedSchedule[] = [];
    let [count, bytes] = [0, 0];
    for (const [key, entry] of table.scan(
      after === "" ? range : { ...range, start: keyAfter(after) },
    )) {
      const record = decodeSchedule(entry);
      const job = table.get(scheduleKeys.job + key.slice(scheduleKeys.record.length))?.value;
      if (!isDropped(table, record)) schedules.push({ record, job });
      bytes += record.valueBytes;
      if (++count === pageEntriesMax || bytes >= moveLimits.pageBytes)
        return { schedules, last: key };
    }
    return { schedules };
  },
});

/** Stores a schedule at the target. */
export const writeScheduleCopy: WriteOperation<
  { readonly id: number; readonly schedule: CopiedSchedule },
  void
> = defineWrite({
  name: "move.write-schedule",
  needs: needsOfMove,
  allowance: "always",
  input: layout.struct({ id: layout.uint64, schedule: scheduleLayout }),
  output: layout.nothing,
  run: (_table, { id, schedule: { record, job } }, context) => {
    const { queue, name, author, quotaBytes } = record;
    checkMember(context, id, ownerOfSchedule(queue, name), "arriving");
    context.payer = quotaBytes === undefined ? undefined : { peer: author, quotaBytes };
    const table = context.table(schedulesCollection);
    if (job !== undefined) table.put(scheduleKeys.job + scheduleId(queue, name), job);
    replaceSchedule(table, scheduleId(queue, name), record);
  },
});

function checkMember(
  context: ReadContext,
  id: number,
  subject: Subject,
  ...phases: Move["phase"][]
): void {
  if (!isInSet(moveIn(context, id, ...phases).set, subject))
    throw new MosaikError("INVALID_VALUE", `"${subject.name}" is not a part of the move`);
}

function stored(collection: StoredCollection | undefined): StoredCollection {
  if (collection !== undefined) return collection;
  throw new MosaikError("CONFLICT", "the space was restored during the copy");
}

/** The kind of {@link movesCollection}. */
export const moveKind: Kind = {
  name: "move",
  ownCollections: [movesCollection],
  operations: [
    getMoveState,
    surveySet,
    readAffinities,
    beginSeek,
    reportProgress,
    stopLeases,
    checkMove,
    freezeSet,
    expectSet,
    receiveCollection,
    readCopy,
    writeCopy,
    readScheduleCopy,
    writeScheduleCopy,
    commitMove,
    activateSet,
    forgetSet,
    callOffMove,
    discardSet,
  ],
};
