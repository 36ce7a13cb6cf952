import { decodeUtf8, MosaikError } from "@mosaik/primitives";
import type { Grant } from "@mosaik/transport";
import { reservedPrefix } from "./config.ts";
import type { Call, CollectionRef, Kind, NamedCall } from "./operation.ts";
import type { Key, Range } from "./table.ts";

/** What a lock of the key space stands for. */
export type LockSort = "lock" | "election" | "schedule";

/** A condition for a request: its client must have one of these grants, or a grant that includes one of them. */
export interface Requirement {
  readonly anyOf: readonly [Grant, ...Grant[]];
  /** If true, a write runs even if the need is not met, but with `mayRead: false` in its context. */
  readonly isOnlyForOutput?: true;
}

/** What an operation does to the collection that it is called on. */
export type CollectionAction = "read" | "write" | "add" | "work" | "manage";

/** What the needs of a call may depend on beside its input. They never depend on the stored data. */
export interface NeedScope {
  readonly collection: CollectionRef;
  /** @throws for a collection that cannot exist. */
  kindOf(collection: CollectionRef): Kind;
  /** The needs of another call. @throws if that call is invalid. */
  needsOf(call: NamedCall): readonly Requirement[];
}

/** The rights that an operation needs: one action on its collection, or a function that lists all its needs. */
export type Needs<Input> =
  | CollectionAction
  // A method is checked bivariantly, so that an operation with a specific input is an operation with any input.
  | { of(input: Input, scope: NeedScope): readonly Requirement[] }["of"];

/** The right of a data node, in the form in which the gate is asked for it. */
export const keepData = { grant: "keep:data" } as const;

/** The need to be a data node. */
export const needToKeep: Requirement = { anyOf: ["keep:data"] };

/** The need for what spans many names: the list of collections, and the records of locks, leases and schedules. */
export const needToList: Requirement = { anyOf: ["list:data"] };

/** The need for one of some actions on a collection or a queue. */
export function need(
  { name, kind }: Pick<CollectionRef, "name" | "kind">,
  first: CollectionAction,
  ...others: readonly CollectionAction[]
): Requirement {
  if (name.startsWith(reservedPrefix)) return first === "read" ? needToList : needToKeep;
  // An action that the kind does not have is mapped to a stronger one, never to a weaker one.
  const grantTo = (action: CollectionAction): Grant => {
    if (kind === "queue") return `${action === "write" ? "manage" : action}:queue:${name}`;
    return `${action === "add" || action === "work" ? "write" : action}:collection:${name}`;
  };
  return { anyOf: [grantTo(first), ...others.map(grantTo)] };
}

/** The need to hold a lock, lead an election or run a schedule. `name` is the key of its name. */
export function needToHold(kind: LockSort, name: Key): Requirement {
  return { anyOf: [`hold:${kind}:${textOf(name)}`] };
}

/** The text whose bytes in UTF-8 are a key. @throws `INVALID_VALUE` if there is no such text. */
export function textOf(key: Key): string {
  try {
    return decodeUtf8(Uint8Array.from(key, (byte) => byte.charCodeAt(0)));
  } catch {
    throw new MosaikError("INVALID_VALUE", "a name must be text in UTF-8");
  }
}

/** The need to read or watch a range of the entries of a collection as they are stored. */
export function needToRead(range: Range, collection: CollectionRef, kind: Kind): Requirement {
  return kind.needToRead?.(range, collection) ?? need(collection, "read");
}

/** Everything that the client of a call needs. Data nodes allow no call by any other rule. */
export function needsOfCall(
  { collection, operation, input }: Call,
  registry: Omit<NeedScope, "collection">,
): readonly Requirement[] {
  const { needs } = operation;
  const own =
    typeof needs === "string"
      ? [need(collection, needs)]
      : needs(input, {
          collection,
          kindOf: (other) => registry.kindOf(other),
          needsOf: (other) => registry.needsOf(other),
        });
  // Any call may store a limit with its collection, and a limit evicts entries or keeps others from writing.
  return collection.limit === undefined ? own : [...own, need(collection, "write")];
}
