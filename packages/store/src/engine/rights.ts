import { MosaikError } from "@mosaik/primitives";
import { decodeUtf8 } from "@mosaik/primitives/internal";
import type { Grant } from "@mosaik/transport";
import { reservedPrefix } from "../config.ts";
import type {
  CollectionAction,
  EngineCall,
  EngineRef,
  Kind,
  NeedScope,
  Requirement,
} from "./operation.ts";
import { ownerOf, parseAttachedName } from "./spaces/names.ts";
import type { Key, Range } from "./table.ts";

/** What a lock in the key space is used for. */
export type LockSort = "lock" | "election" | "schedule";

/** The right of a data node, in the form in which the gate is asked for it. */
export const keepData = { grant: "keep:data" } as const;

/** The requirement for being a data node. */
export const needToKeep: Requirement = { anyOf: ["keep:data"] };

/** The requirement for ending the leases of other nodes. */
export const needToOperate: Requirement = { anyOf: ["operate:node", "keep:data"] };

/**
 * The requirement for reads that span many names: the list of collections, and the records of
 * locks, leases and schedules.
 */
export const needToList: Requirement = { anyOf: ["list:data"] };

/**
 * Returns a requirement that is met by the grant for any of these actions on a collection, a
 * queue or an event log.
 */
export function need(
  { name, kind }: Pick<EngineRef, "name" | "kind">,
  first: CollectionAction,
  ...others: readonly CollectionAction[]
): Requirement {
  if (name.startsWith(reservedPrefix)) return first === "read" ? needToList : needToKeep;
  const attached = parseAttachedName(name);
  if (attached !== undefined) return need({ name: attached.map, kind: "map" }, first, ...others);
  const isGroup = isConsumerGroup({ name, kind });
  if (kind === "event-log" || isGroup) {
    const log = isGroup ? ownerOf(name) : name;
    const grantsTo = (action: CollectionAction): [Grant, ...Grant[]] => {
      if (action === "read") return [`read:log:${log}`];
      if (action === "add" && !isGroup) return [`append:log:${log}`];
      // The grant can name the log with all its groups, or a single group.
      if (action === "work") return [`work:log:${name}`, `work:log:${log}`];
      return [`manage:log:${log}`];
    };
    return { anyOf: [...grantsTo(first), ...others.flatMap(grantsTo)] };
  }
  // If the kind does not have an action, it is mapped to a stronger action, never to a weaker
  // action.
  const grantTo = (action: CollectionAction): Grant => {
    if (kind === "queue") return `${action === "write" ? "manage" : action}:queue:${name}`;
    return `${action === "add" || action === "work" ? "write" : action}:collection:${name}`;
  };
  return { anyOf: [grantTo(first), ...others.map(grantTo)] };
}

/** A queue that is the companion of another collection is a consumer group of that event log. */
export function isConsumerGroup({ name, kind }: Pick<EngineRef, "name" | "kind">): boolean {
  return kind === "queue" && ownerOf(name) !== name;
}

/** The requirement for learning whether a collection exists. Every grant for it meets that. */
export function needToOpen(collection: EngineRef): Requirement {
  return collection.kind === "queue"
    ? need(collection, "add", "work", "read")
    : need(collection, "read");
}

/**
 * The requirement for holding a lock, leading an election or running a schedule. `name` is the
 * encoded name.
 */
export function needToHold(kind: LockSort, name: Key): Requirement {
  return { anyOf: [`hold:${kind}:${textOf(name)}`] };
}

/** Decodes a key as UTF-8 text. @throws `INVALID_VALUE` if the key is not valid UTF-8. */
export function textOf(key: Key): string {
  try {
    return decodeUtf8(Uint8Array.from(key, (byte) => byte.charCodeAt(0)));
  } catch {
    throw new MosaikError("INVALID_VALUE", "a name must be text in UTF-8");
  }
}

/** The requirement for reading or watching a range of a collection's raw entries. */
export function needToRead(range: Range, collection: EngineRef, kind: Kind): Requirement {
  return kind.needToRead?.(range, collection) ?? need(collection, "read");
}

/**
 * Returns all requirements that the client of a call must meet. Data nodes use no other rule to
 * allow a call.
 */
export function needsOfCall(
  { collection, operation, input }: EngineCall,
  registry: Omit<NeedScope, "collection">,
): readonly Requirement[] {
  const { needs } = operation;
  const own =
    typeof needs === "string"
      ? [need(collection, needs)]
      : needs(input, { collection, kindOf: (other) => registry.kindOf(other) });
  const owner = parseAttachedName(collection.name)?.owner;
  if (owner === undefined || operation.access === "read") return own;
  // Otherwise the grant for one map would let a node create any number of maps, and burden the moves of other people's data.
  const anyOf = [`add:queue:${owner}`, `append:log:${owner}`, `write:collection:${owner}`] as const;
  return [...own, { anyOf }];
}
