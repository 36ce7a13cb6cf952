import { type Codec, fail, MosaikError, type Schema } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";
import type { Executor, KeyspaceClient } from "../../client/client.ts";
import type { CollectionDefinition } from "../../client/definition.ts";
import type { ClientHolder } from "../../client/keyspace.ts";
import { defineList, type SharedList } from "../../collections/list/list.ts";
import { defineCell, type SharedCell } from "../../collections/map/cell.ts";
import { mapDefinition, type SharedMap } from "../../collections/map/map.ts";
import { defineOnce, type SharedOnce } from "../../collections/map/once.ts";
import { defineSet, type SharedSet } from "../../collections/map/set.ts";
import {
  definePriorityQueue,
  type SharedPriorityQueue,
} from "../../collections/priority-queue/priority-queue.ts";
import { anyValue } from "../../engine/encoding/any-value.ts";
import type { CollectionKey } from "../../engine/encoding/key-format.ts";
import { findCodec } from "../../engine/encoding/value-format.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import { queueDefinition } from "../../jobs/define-queue.ts";
import { queueFormats } from "../../jobs/queue/job-format.ts";
import type { Queue } from "../../jobs/queue-handle.ts";
import type { ConsumerGroup } from "../../replay/consumer-groups/consumer-group.ts";
import { GroupJobs } from "../../replay/consumer-groups/group-jobs.ts";
import { EventFormat } from "../../replay/event-log/event-format.ts";
import { EventLog } from "../../replay/event-log/event-log.ts";
import { parseGroupName } from "../../replay/event-log/group-names.ts";
import { type FindOptions, findByName } from "./find.ts";

/** A queue that was opened by name. It has no `work`, because a worker needs the schema and the retry settings of a definition. */
export type NamedQueue = Omit<Queue<unknown, unknown>, "work">;

/** An event log that was opened by name. */
export type NamedLog = Omit<EventLog<unknown>, "work">;

/** What {@link openByName} has found, with the ordinary handle of its kind. */
export type Opened = {
  readonly name: string;
  readonly codec: string;
  readonly space: string;
  readonly client: KeyspaceClient;
  /** The transaction that the handle belongs to, if any. */
  readonly transaction?: Executor;
  /** What a transaction opens. Only collections with entries have it. */
  readonly definition?: CollectionDefinition<unknown>;
} & (
  | { readonly kind: "map"; readonly handle: SharedMap<CollectionKey> }
  | { readonly kind: "set"; readonly handle: SharedSet<CollectionKey> }
  | { readonly kind: "cell"; readonly handle: SharedCell }
  | { readonly kind: "once"; readonly handle: SharedOnce }
  | { readonly kind: "list"; readonly handle: SharedList }
  | { readonly kind: "priority-queue"; readonly handle: SharedPriorityQueue<CollectionKey> }
  | { readonly kind: "queue"; readonly handle: NamedQueue }
  | { readonly kind: "event-log"; readonly handle: NamedLog }
  | {
      readonly kind: "consumer-group";
      /** Its events and its dead letters, as jobs whose ids are their offsets. */
      readonly handle: NamedQueue;
      readonly group: ConsumerGroup<unknown>;
    }
);

/**
 * Opens a collection, a queue, an event log or a consumer group (`LOG#GROUP`) without its definition, in
 * whichever space it is. Unlike `node.open`, it writes nothing, so it neither creates anything nor changes a limit or a retention.
 *
 * The handle accepts every key and value, and reads a value that it cannot decode as an `OpaqueValue`. It does not
 * enforce what only the definition knows: the schema, the capacity of a job queue, or a default deadline. Like any handle, it
 * creates what it writes to if that has been dropped, so open the name again for each change.
 *
 * @throws `NOT_FOUND` if nothing has this name, and `NOT_ALLOWED` if this node may neither read it nor list the data.
 * @example
 * ```ts
 * import { openByName } from "@mosaik/store/internal";
 *
 * await node.open(defineMap("prices", { schema: z.number() }));
 * const opened = await openByName(node.data, "prices");
 * if (opened.kind === "map") await opened.handle.set("nail", 3);
 * ```
 */
export async function openByName(
  { client }: ClientHolder,
  name: string,
  options?: FindOptions,
): Promise<Opened> {
  const found = await findByName(client, name, options);
  if (found === undefined) {
    const message = `there is no collection, queue or event log "${name}"`;
    throw new MosaikError("NOT_FOUND", message, { data: { collection: name } });
  }
  const { kind, space } = found;
  const stored = { name, codec: found.codec, client, space };
  const codec = storedCodec(found);
  const key = anyValue as Schema<CollectionKey>; // handles check that a key has one of these types
  const values = { space, schema: anyValue, codec, unknownFields: "drop" } as const; // nothing is unknown to this schema
  const logOf = (log: string) => {
    const format = new EventFormat(log, anyValue, codec);
    return new EventLog(
      client,
      { name: log, kind: "event-log", codec: found.codec, space },
      format,
    );
  };
  const open = <Handle>(definition: CollectionDefinition<Handle>) => ({
    ...stored,
    definition,
    handle: definition.createHandle(client),
  });
  switch (kind) {
    case "map":
      return { kind, ...open(mapDefinition(name, { ...values, key })) };
    case "set":
      return { kind, ...open(defineSet(name, { space, schema: key })) };
    case "cell":
      return { kind, ...open(defineCell(name, values)) };
    case "once":
      return { kind, ...open(defineOnce(name, values)) };
    case "list":
      return { kind, ...open(defineList(name, values)) };
    case "priority-queue":
      return { kind, ...open(definePriorityQueue(name, { ...values, key })) };
    case "event-log":
      return { ...stored, kind, handle: logOf(name) };
    case "queue": {
      const definition = queueDefinition(name, {
        space,
        schema: anyValue,
        result: anyValue,
        codec,
      });
      const names = parseGroupName(name);
      if (names === undefined) return { ...stored, kind, handle: definition.createHandle(client) };
      const format = queueFormats.get(definition);
      invariant(format !== undefined, "each definition of a queue has a format");
      const handle = new GroupJobs(client, { name, kind, codec: found.codec, space }, format);
      const group = logOf(names.log).consumerGroup(names.group);
      return { ...stored, kind: "consumer-group", handle, group };
    }
    default:
      throw new MosaikError("INCOMPATIBLE", `"${name}" is a ${kind}, which this release lacks`);
  }
}

/**
 * Opens a job queue, or the jobs of a consumer group, as {@link openByName} does.
 *
 * @throws `INCOMPATIBLE` if the name belongs to something else.
 */
export async function openQueueByName(
  data: ClientHolder,
  name: string,
  options?: FindOptions,
): Promise<NamedQueue> {
  const opened = await openByName(data, name, options);
  if (opened.kind === "queue" || opened.kind === "consumer-group") return opened.handle;
  throw wrongKind(opened, "a job queue");
}

/**
 * Opens an event log, as {@link openByName} does.
 *
 * @throws `INCOMPATIBLE` if the name belongs to something else.
 */
export async function openLogByName(
  data: ClientHolder,
  name: string,
  options?: FindOptions,
): Promise<NamedLog> {
  const opened = await openByName(data, name, options);
  if (opened.kind === "event-log") return opened.handle;
  throw wrongKind(opened, "an event log");
}

/** The error for a name that belongs to another kind than a tool expects. */
export function wrongKind({ name, kind }: Opened, expected: string): MosaikError {
  const message = `"${name}" is ${kind === "event-log" ? "an" : "a"} ${kind}, not ${expected}`;
  return new MosaikError("INCOMPATIBLE", message, { data: { collection: name, kind } });
}

/** The codec of a collection, or a placeholder for a custom codec. Numbers have a stored form that needs no codec. */
export function storedCodec({ codec: id }: CollectionRef): Codec {
  const known = findCodec(id);
  if (known !== undefined) return known;
  const error = () =>
    new MosaikError("INVALID_VALUE", `only the application has its codec, "${id}"`);
  return {
    id,
    encode: () => {
      throw error();
    },
    decode: () => fail(error()),
  };
}
