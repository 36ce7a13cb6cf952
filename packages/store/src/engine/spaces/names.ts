import { checkType } from "@mosaik/primitives/internal";
import { collectionNameMax, reservedPrefix } from "../../config.ts";

/** The space of everything that names no other. */
export const defaultSpace = "default";

/** The option of everything that can live in a space of its own. */
export interface SpaceOptions {
  /**
   * The key space whose data nodes keep it: up to 32 lower-case letters, digits and hyphens. Give the same name to
   * `createNode` on those data nodes. Default: `"default"`.
   */
  readonly space?: string | undefined;
}

/** Returns the option `space` or its default. @throws `TypeError` or `RangeError` if it cannot be the name of a space. */
export function checkSpace(space: string = defaultSpace): string {
  checkType("space", "a string", space, typeof space === "string");
  if (isSpaceName(space)) return space;
  throw new RangeError(
    `space must have 1 to 32 lower-case letters, digits or hyphens, got "${space}"`,
  );
}

/** The part of a collection's reference that names its space. @throws as {@link checkSpace} does. */
export function spaceIn({ space }: SpaceOptions = {}): SpaceOptions {
  return checkSpace(space) === defaultSpace ? {} : { space };
}

/** Whether a text can be the name of a space. */
export function isSpaceName(text: string): boolean {
  return /^[a-z0-9-]{1,32}$/.test(text);
}

/**
 * A collection named `OWNER#PART` is a companion of `OWNER`, as a consumer group is of its event log. It lives in the
 * space of its owner, and moves with it. No definition has this character in its name.
 */
export const companionSeparator = "#";

/** The name of the owner of a companion. Any other collection is its own owner. */
export function ownerOf(name: string): string {
  const at = name.indexOf(companionSeparator);
  return at < 0 ? name : name.slice(0, at);
}

/** Returns a companion of `owner`. `part` gives its name after the separator, its kind and its codec. */
export function companionOf<Owner extends Placed, Part extends Placed>(
  owner: Owner,
  part: Part,
): Part & Pick<Owner, "space"> {
  return { ...part, name: owner.name + companionSeparator + part.name, space: owner.space };
}

/** @throws `RangeError` if a name could be mistaken for that of a companion. */
export function checkNoSeparator(owner: string, name: string): void {
  if (!name.includes(companionSeparator)) return;
  throw new RangeError(
    `the name of ${owner} must not contain "${companionSeparator}", got "${name}"`,
  );
}

/** Something that lives in a space, and can be moved: a collection, or a lock, an election or a schedule of a node. */
export interface Subject {
  readonly sort: "collection" | "lock" | "election" | "schedule";
  readonly name: string;
}

/** What the reference to a collection says about its place. */
export interface Placed {
  readonly name: string;
  /** The space in which a client looks for it first. Default: `"default"`. Data nodes never see it. */
  readonly space?: string | undefined;
  /** @internal For one of mosaik's own collections, the lock or the queue that a call is about, and whose space it goes to. */
  readonly subject?: Subject | undefined;
}

/** A place that names its space, as everything must that is passed to a client. */
export interface Routed extends Placed {
  /** The space in which a client looks for it first. */
  readonly space: string;
}

/** Where a subject is, as far as one space knows. */
export type SubjectLocation =
  /** It is stored here. */
  | { readonly kind: "here" }
  /** This space has nothing of it. */
  | {
      readonly kind: "absent";
      /**
       * What a write to it takes in this space. Without a value, the name is free and the write would be accepted.
       *
       * - `owned`: nothing, because the name belongs to this space.
       * - `needed`: the name has to be claimed first.
       * - `wanted`: the same, and a client has begun to claim it.
       * - `unknown`: the default space has to rebuild its records first, and has not read the `awaited` spaces yet.
       */
      readonly claim?: "owned" | "needed" | "wanted" | "unknown" | undefined;
      /** The space that the record in the default space names. */
      readonly recorded?: string | undefined;
      readonly awaited?: readonly string[] | undefined;
    }
  /** It is frozen for a move. `space` is the space that it is leaving, and `progressAt` rises while the move gets further. */
  | { readonly kind: "moving"; readonly space: string; readonly progressAt: number }
  | { readonly kind: "moved"; readonly space: string };

/** Whether an answer keeps all other spaces from getting the name. */
export function isTaken(answer: SubjectLocation): boolean {
  return answer.kind !== "absent" || answer.claim === "owned" || answer.claim === "wanted";
}

/** The collection in which a space keeps track of who owns a name. See `owners.ts`. */
export const namesCollection = { name: "mosaik/names", kind: "names", codec: "" } as const;

/** The subject that decides where a call goes. */
export function subjectOf({ name, subject }: Placed): Subject {
  return subject ?? { sort: "collection", name };
}

/** One of mosaik's own collections, for a call that goes wherever the calls on `owner` go. */
export function about<Own extends Placed>(collection: Own, owner: Routed): Own & Routed {
  return { ...collection, space: owner.space, subject: subjectOf(owner) };
}

/**
 * The text under which the place of a subject is recorded. A collection shares it with its companions. The unit of a
 * lock begins with the reserved prefix, so it is never that of a collection of the application.
 */
export function unitOf({ sort, name }: Subject): string {
  return sort === "collection" ? ownerOf(name) : `${reservedPrefix}${sort}:${name}`;
}

/** The subject of a unit. */
export function subjectOfUnit(unit: string): Subject {
  const [, sort, name = ""] = /^mosaik\/(lock|election|schedule):(.*)$/s.exec(unit) ?? [];
  return sort === undefined
    ? { sort: "collection", name: unit }
    : { sort: sort as Subject["sort"], name }; // as matched
}

/** A subject in a message, such as `"orders"` or `the lock "invoice:7"`. */
export function describeSubject({ sort, name }: Subject): string {
  return sort === "collection" ? `"${name}"` : `the ${sort} "${name}"`;
}

/** It is doubled, so that no consumer group can take the name of an attached map. */
export const attachmentSeparator: string = companionSeparator + companionSeparator;

/**
 * The full name of a map that is attached to a collection, such as `mails##outbox.receipts`. An attached map is a
 * companion that keeps records about the writes to its owner. Grants name it by its own name alone, and it is dropped
 * with its owner.
 *
 * @throws `RangeError` if the full name would be too long.
 */
export function attachedName(owner: string, map: string): string {
  const name = owner + attachmentSeparator + map;
  if (name.length <= collectionNameMax) return name;
  const lengthMax = collectionNameMax - (name.length - owner.length);
  throw new RangeError(
    `the name "${owner}" is too long to have "${map}" stored with it: use at most ${lengthMax} characters`,
  );
}

/** Splits the full name of an attached map. Returns `undefined` for any other name. */
export function parseAttachedName(name: string): { owner: string; map: string } | undefined {
  if (!name.includes(attachmentSeparator)) return undefined;
  const [, owner, map] = /^([^#]+)##([^#]+)$/.exec(name) ?? [];
  return owner === undefined || map === undefined ? undefined : { owner, map };
}
