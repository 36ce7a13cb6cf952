import type { MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import { cachedCollectionsMax, moveLimits, reservedPrefix } from "../../config.ts";
import type { Engine } from "../engine.ts";
import type { Head } from "../head.ts";
import { enginePrefixes, indexEntry } from "../indexes.ts";
import type { ReadContext } from "../operation.ts";
import type { Quota } from "../quota.ts";
import type { Registry } from "../registry.ts";
import type { Store } from "../store.ts";
import { type Key, textKey } from "../table.ts";
import { isInSet, type Move, matchesLock, type PastMoves } from "./move.ts";
import { ownerOf, type Subject, type SubjectLocation, subjectOfUnit, unitOf } from "./names.ts";
import { movingError } from "./subject-location.ts";

/** The versions of one move of a collection. */
interface Passage {
  /** The version of the source at which it was frozen. It did not change from then until it arrived. */
  readonly frozenAt: number;
  /** The version of this space at which it left or arrived. */
  readonly movedAt: number;
}

/** What moves have left behind about one collection, election or schedule. It stays even if that is dropped. */
export interface PlaceRecord {
  /** The space to which it has gone, unless it is here. */
  readonly movedTo?: string | undefined;
  /** Its last move to this space, which knows nothing of its earlier states. Both versions are 0 if there was none. */
  readonly arrival: Passage;
  /** Its move to `movedTo`. */
  readonly departure?: Passage | undefined;
  /** The version at which this space last stopped refusing its writes. */
  readonly thawedAt: number;
}

const passageLayout = layout.struct({ frozenAt: layout.uint64, movedAt: layout.uint64 });
const placeLayout: Layout<PlaceRecord> = layout.struct({
  movedTo: layout.optional(layout.text()),
  arrival: passageLayout,
  departure: layout.optional(passageLayout),
  thawedAt: layout.uint64,
});
const unmoved: PlaceRecord = { arrival: { frozenAt: 0, movedAt: 0 }, thawedAt: 0 };

/** The part of the state machine that knows what is leaving, has left, or is arriving. `move.ts` has the protocol. */
export class Moves {
  readonly store: Store;
  readonly quota: Quota;
  readonly #engine: Engine;
  readonly #head: Head;
  readonly #registry: Registry;
  /** Every call looks up the place of its collection, once the space has seen a move. */
  readonly #cached = new Map<string, PlaceRecord>();

  constructor(engine: Engine, store: Store, quota: Quota, head: Head, registry: Registry) {
    this.quota = quota;
    this.#engine = engine;
    this.store = store;
    this.#head = head;
    this.#registry = registry;
  }

  get current(): Move | null {
    return this.#head.move;
  }

  get version(): number {
    return this.#head.version;
  }

  get past(): PastMoves {
    return this.#head.pastMoves;
  }

  /** The phase of a collection that is part of the current move. */
  phaseOf(name: string): Move["phase"] | undefined {
    const { move } = this.#head;
    return move !== null && isInSet(move.set, { sort: "collection", name })
      ? move.phase
      : undefined;
  }

  /** Whether nothing may change a collection, not even a timer. */
  isFrozen(name: string): boolean {
    return this.phaseOf(name) === "frozen" || this.isHidden(name);
  }

  /** Whether a collection is only a copy of one that another space answers for. */
  isHidden(name: string): boolean {
    const phase = this.phaseOf(name);
    return phase === "moved" || phase === "arriving";
  }

  placeOf(subject: Subject): PlaceRecord {
    if (this.past.changedAt === 0) return unmoved;
    if (subject.sort === "lock") {
      const rule = this.past.locks.find(({ pattern }) => matchesLock(pattern, subject.name));
      return { ...unmoved, movedTo: rule?.space };
    }
    const unit = unitOf(subject);
    const cached = this.#cached.get(unit);
    if (cached !== undefined) return cached;
    const entry = this.#engine.get(enginePrefixes.places + textKey(unit));
    const place = entry === undefined ? unmoved : layout.decode(placeLayout, entry.value);
    if (this.#cached.size >= cachedCollectionsMax) this.#cached.clear();
    this.#cached.set(unit, place);
    return place;
  }

  /** The first units from `start` on that have a {@link PlaceRecord}, as keys. */
  placedFrom(start: Key, limit: number): Key[] {
    const keys: Key[] = [];
    for (const [key] of this.#engine.scan({ start }, enginePrefixes.places))
      if (keys.push(key) >= limit) break;
    return keys;
  }

  /**
   * Why this space does not serve a request, if a move is the reason.
   *
   * @param placedAfter - for a write of a client, see `WriteFrame.placedAfter`.
   */
  refusal(
    subject: Subject,
    use: "read" | "write" | "lease",
    placedAfter: number = Number.POSITIVE_INFINITY,
  ): MosaikError | undefined {
    if (this.past.changedAt === 0) return undefined;
    const { move } = this.#head;
    const phase = move !== null && isInSet(move.set, subject) ? move.phase : undefined;
    const isHeldUp =
      phase === "arriving" ||
      (phase === "frozen" && use !== "read") ||
      (phase === "finishing-locks" && use === "lease");
    if (isHeldUp) return movingError(subject);
    const { movedTo, thawedAt } = this.placeOf(subject);
    if (movedTo !== undefined) return movingError(subject, movedTo);
    return placedAfter < thawedAt ? movingError(subject) : undefined;
  }

  locate(subject: Subject, context: Pick<ReadContext, "table">): SubjectLocation {
    const { move } = this.#head;
    const isHeldUp = move?.phase === "frozen" || move?.phase === "arriving";
    if (isHeldUp && isInSet(move.set, subject))
      return { kind: "moving", space: move.from, progressAt: move.progressAt };
    const { movedTo } = this.placeOf(subject);
    if (movedTo !== undefined) return { kind: "moved", space: movedTo };
    return { kind: this.has(subject, context) ? "here" : "absent" };
  }

  /** Whether anything of a subject is stored here. */
  has(subject: Subject, context: Pick<ReadContext, "table">): boolean {
    if (subject.sort !== "collection") return this.#registry.stores(subject, context);
    return this.store.inventory.peek(ownerOf(subject.name)) !== undefined;
  }

  /** Begins, advances or ends the current move. */
  set(move: Omit<Move, "progressAt"> | null, past: Partial<PastMoves> = {}): void {
    this.#head.move = move && { ...move, progressAt: this.#head.now };
    this.#head.pastMoves = { ...this.past, ...past, changedAt: this.#head.version };
    this.store.rewindTimers();
  }

  /** Notes that the current move has got further within its phase. */
  noteProgress(): void {
    const { move, now } = this.#head;
    this.#head.move = move && { ...move, progressAt: now };
  }

  setPlace(subject: Subject, place: PlaceRecord): void {
    const unit = unitOf(subject);
    this.#cached.delete(unit);
    const entry = indexEntry(layout.encode(placeLayout, place));
    this.#engine.set(enginePrefixes.places + textKey(unit), entry);
  }

  /** Forgets where a subject has gone, if it left by the version `after`, and no move of it is under way. */
  forgetDeparture(subject: Subject, after: number): void {
    const { departure, thawedAt } = this.placeOf(subject);
    const isMoving = this.current !== null && isInSet(this.current.set, subject);
    if (departure !== undefined && departure.movedAt <= after && !isMoving)
      this.setPlace(subject, { ...unmoved, thawedAt });
  }

  /** Makes sure that neither versions nor the time fall for what arrives from a space with these. */
  catchUpWith({ version, now }: Pick<Head, "version" | "now">): void {
    const head = this.#head;
    head.version = Math.max(head.version, version);
    // The holders from before a restore do not stop any sooner because the time jumps.
    if (head.graceUntil > head.now) head.graceUntil += Math.max(0, now - head.now);
    head.now = Math.max(head.now, now);
  }

  /**
   * Records an affinity between units that one write has used together. Each collection among them remembers the others,
   * and {@link furtherAffinities} once it has no room for more.
   */
  noteAffinity(units: ReadonlySet<string>): void {
    // Apart from the collection itself, that is one more than fits.
    const affinities = [...new Set([...units].map(affinityTo))].slice(0, moveLimits.affinities + 2);
    for (const unit of units) {
      const collection = unit.startsWith(reservedPrefix)
        ? undefined
        : this.store.inventory.open(unit);
      if (collection === undefined) continue;
      for (const affinity of affinities) {
        if (affinity !== unit && !collection.affinities.includes(affinity))
          collection.affinities = withAffinity(collection.affinities, affinity);
      }
    }
  }
}

/** Ends the affinities of a collection that has been used with more than it can remember. No unit has this name. */
export const furtherAffinities = "";

/** No quota counts affinities, so they must stay small beside the record of their collection. */
function withAffinity(known: readonly string[], affinity: string): readonly string[] {
  if (known.at(-1) === furtherAffinities) return known;
  const fits =
    known.length < moveLimits.affinities &&
    known.join("").length + affinity.length <= moveLimits.affinitiesLength;
  return [...known, fits ? affinity : furtherAffinities];
}

/** Locks are often named after a record, as `invoice:7` is, so an affinity names all locks that begin like it. */
function affinityTo(unit: string): string {
  if (!unit.startsWith(reservedPrefix)) return unit;
  const { sort, name } = subjectOfUnit(unit);
  // The stem ends after the first colon or slash, or else before a number that is a word or ends the name.
  const stem = /^[^:/]*[:/]|^.*?[^a-z\d](?=\d)|^\D*(?=\d+$)/is.exec(name)?.[0] ?? name;
  return sort === "lock" && stem !== name ? unitOf({ sort, name: `${stem}*` }) : unit;
}

/** What the state machine gives its operations beyond their context. */
export interface WithMoves {
  readonly moves: Moves;
}

/** The moves of the state machine that runs an operation. */
export function movesOf(context: ReadContext): Moves {
  return (context as ReadContext & WithMoves).moves; // the operations of moves run only on data nodes
}
