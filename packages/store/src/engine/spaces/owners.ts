/**
 * A collection, an election or a schedule has one owner: the only space that accepts writes to it.
 *
 * The default space keeps a *record* of each name that it has given to another space, and owns all other names. A record
 * is only a pointer: the space that it names confirms it, refers onwards after a move, or has nothing, which frees the
 * name. So neither a move nor a drop has to change a record.
 *
 * A space refuses a write to a name that it does not own. The client then takes these steps, and sends the write again:
 *
 * | step | where | what a crash after it leaves |
 * |---|---|---|
 * | want | the space notes that it wants the name | a note, which expires |
 * | look | the record is read, and the space that it names is asked; if that has or wants the name, the write goes there | the same |
 * | claim | the default space stores the record, unless it has changed since the look | a record of nothing, which frees the name once the note has expired |
 * | confirm | the space turns the note into a permit, if it is still the same note | the same, once the permit has expired |
 *
 * The note comes before the claim, so a space that has neither a name nor a note for it can get the name only by a later
 * claim. That is what makes it safe to replace or delete a record that has not changed since before the space was asked.
 * The default space needs no note and no confirmation, and no step at all for a name without a record.
 *
 * A default space that was restored, recovered or founded again may lack records. It gives no name away, and creates none,
 * until it has read the names of every other space. That voids their notes first, so a lost claim is never confirmed later.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import { nameMarkMs, namePermitMs } from "../../config.ts";
import type { Head } from "../head.ts";
import type { NameWrites, ReadContext, WriteContext } from "../operation.ts";
import { type Entry, type Key, textKey } from "../table.ts";
import { isInSet } from "./move.ts";
import type { Moves } from "./moves.ts";
import {
  companionSeparator,
  defaultSpace,
  namesCollection,
  type Subject,
  unitOf,
  type Whereabouts,
} from "./names.ts";
import { movingError, unclaimedError } from "./whereabouts.ts";

/** An entry of {@link namesCollection}. Its key is the unit of a subject. Only a record never expires. */
type NameEntry =
  /** A note. */
  | { readonly state: "wanted" }
  /** A permit, or the mark of an election or a schedule, which store nothing while they have no candidate. */
  | { readonly state: "owned" }
  /** A record. */
  | { readonly state: "given"; readonly space: string }
  /** A record that was deleted a moment ago. */
  | { readonly state: "freed" };

const nameEntryLayout: Layout<NameEntry> = layout.variant("state", {
  wanted: {},
  owned: {},
  given: { space: layout.text() },
  freed: {},
});

type Tables = Pick<ReadContext, "table">;

/** The part of the state machine that knows which names its space owns. */
export class Owners implements NameWrites {
  readonly #head: Head;
  readonly #moves: Moves;

  constructor(head: Head, moves: Moves) {
    this.#head = head;
    this.#moves = moves;
  }

  whereabouts(subject: Subject, context: Tables): Whereabouts {
    const found = this.#moves.whereabouts(subject, context);
    if (subject.sort === "lock" || found.kind === "here" || found.kind === "moving") return found;
    const entry = this.#entryOf(subject, context);
    const recorded = entry?.state === "given" ? entry : undefined;
    if (found.kind === "moved") {
      // The space that it went to may have passed it on, and have been retired since.
      const isNewer = recorded !== undefined && recorded.version > this.#leftAt(subject);
      return isNewer ? { kind: "moved", space: recorded.space } : found;
    }
    if (this.#decides(subject, context)) return { kind: "absent", claim: "owned" };
    const { isNamedSpace, awaited } = this.#head.names;
    if (awaited.length > 0)
      return { kind: "absent", claim: "unknown", recorded: recorded?.space, awaited };
    if (entry?.state === "wanted") return { kind: "absent", claim: "wanted" };
    if (!isNamedSpace && recorded === undefined) return found;
    return { kind: "absent", claim: "needed", recorded: recorded?.space };
  }

  /**
   * Refuses a write of a client, unless this space owns its subject, or a move decides where the write goes.
   *
   * @param placedAfter - see `WriteFrame.placedAfter`.
   */
  checkWrite(subject: Subject, context: Tables, placedAfter = Number.POSITIVE_INFINITY): void {
    if (subject.sort === "lock") return;
    const { isNamedSpace, awaited, changedAt, rebuiltAt } = this.#head.names;
    const ownsTheRest = !isNamedSpace && awaited.length === 0;
    // A network that has only the default space should not pay for the others.
    if (ownsTheRest && changedAt === 0 && rebuiltAt === 0) return;
    if (!this.#decides(subject, context)) {
      if (!ownsTheRest || this.#entryOf(subject, context)?.state === "given")
        throw unclaimedError(subject);
    }
    if (subject.sort !== "collection") return;
    // Earlier writes of the client may have been refused, and this one must not overtake them.
    if (placedAfter < rebuiltAt) throw movingError(subject);
    if (placedAfter < changedAt && placedAfter < (this.#entryOf(subject, context)?.version ?? 0))
      throw movingError(subject);
  }

  /** The step "want". Returns the version of the note. */
  want(subject: Subject, context: WriteContext): number {
    if (!this.#head.names.isNamedSpace || this.#decides(subject, context)) return 0;
    const note = this.#entryOf(subject, context);
    if (note !== undefined && note.version > this.#head.names.voidedAt) return note.version;
    this.#put(subject, { state: "wanted" }, context);
    return context.version;
  }

  /** The step "claim", for a client that has looked at the version `after`. Returns false if it has to look again. */
  claim(subject: Subject, space: string, after: number, context: WriteContext): boolean {
    if (this.#head.names.awaited.length > 0) return false;
    if (this.#decides(subject, context)) return space === defaultSpace;
    return this.record(subject, space, after, context);
  }

  /** The step "confirm". Returns false if the note with this version has expired, or is void. */
  confirm(subject: Subject, version: number, context: WriteContext): boolean {
    if (this.#decides(subject, context)) return true;
    const isValid =
      this.#entryOf(subject, context)?.version === version && version > this.#head.names.voidedAt;
    if (isValid) this.#put(subject, { state: "owned" }, context);
    return isValid;
  }

  /**
   * Stores the record of a subject, or deletes it if `space` is the default space. Returns false, and does nothing, if the
   * subject has been given to yet another space after the version `after`.
   */
  record(subject: Subject, space: string, after: number, context: WriteContext): boolean {
    if (this.#head.names.isNamedSpace)
      throw new MosaikError("INVALID_VALUE", "only the default space keeps the records of names");
    if (after < context.epoch || after < this.#leftAt(subject)) return false;
    const entry = this.#entryOf(subject, context);
    if (entry?.state === "given" && entry.space !== space && entry.version > after) return false;
    // An equal record is stored again, because its new version is what stops a deletion that is under way.
    if (space !== defaultSpace) this.#put(subject, { state: "given", space }, context);
    else if (entry?.state === "given") this.#put(subject, { state: "freed" }, context);
    return true;
  }

  /** Keeps an election or a schedule in this space for the time in which it has no candidate. */
  mark(subject: Subject, context: WriteContext): void {
    // A lease must not fail for the sake of its mark.
    if (this.#entryOf(subject, context) === undefined && this.#moves.quota.lacksRoomForNames)
      return;
    const value = layout.encode(nameEntryLayout, { state: "owned" });
    context.table(namesCollection).put(keyOf(subject), value, Math.ceil(context.now) + nameMarkMs);
  }

  /** Gives up the name of a collection that is being dropped. */
  dropped(name: string, context: WriteContext): void {
    if (!this.#head.names.isNamedSpace || name.includes(companionSeparator)) return;
    context.table(namesCollection).delete(textKey(name));
    this.#update({ changedAt: context.version });
  }

  /** Makes sure that none of the present notes is ever confirmed. */
  voidNotes({ version }: WriteContext): void {
    this.#update({ voidedAt: version });
  }

  /** Notes that the records cover the names of a space. */
  finishReading(space: string, { version }: WriteContext): void {
    const { awaited, read } = this.#head.names;
    this.#update({
      awaited: awaited.filter((one) => one !== space),
      read: [...new Set([...read, space])],
      ...(awaited.includes(space) && { rebuiltAt: version }),
    });
  }

  /** Whether this space has a subject or a permit for it, or has seen it move. It then needs no record. */
  #decides(subject: Subject, context: Tables): boolean {
    const moves = this.#moves;
    if (moves.has(subject, context)) return true;
    const { movedTo, arrival } = moves.placeOf(subject);
    if (movedTo !== undefined || arrival.movedAt > 0) return true;
    if (moves.current !== null && isInSet(moves.current.set, subject)) return true;
    if (this.#entryOf(subject, context)?.state === "owned") return true;
    // A companion can exist without its owner.
    const companions = unitOf(subject) + companionSeparator;
    return (
      subject.sort === "collection" && moves.store.inventory.namesFrom(companions, 1).length > 0
    );
  }

  #leftAt(subject: Subject): number {
    return this.#moves.placeOf(subject).departure?.movedAt ?? 0;
  }

  #entryOf(subject: Subject, context: Tables): (NameEntry & { version: number }) | undefined {
    const entry = context.table(namesCollection).get(keyOf(subject));
    return entry && { ...layout.decode(nameEntryLayout, entry.value), version: entry.version };
  }

  #put(subject: Subject, entry: NameEntry, context: WriteContext): void {
    const expiresAt = entry.state === "given" ? 0 : Math.ceil(context.now) + namePermitMs;
    const value = layout.encode(nameEntryLayout, entry);
    context.table(namesCollection).put(keyOf(subject), value, expiresAt);
    this.#update({ changedAt: context.version });
  }

  /** The head is not rolled back with a write that fails. Raising `changedAt` for nothing does no harm. */
  #update(changes: Partial<Head["names"]>): void {
    this.#head.names = { ...this.#head.names, ...changes };
  }
}

/** The space that an entry of {@link namesCollection} names, if it is a record. */
export function recordedIn({ value }: Entry): string | undefined {
  const entry = layout.decode(nameEntryLayout, value);
  return entry.state === "given" ? entry.space : undefined;
}

function keyOf(subject: Subject): Key {
  return textKey(unitOf(subject));
}
