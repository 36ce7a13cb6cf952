import { checkPolicy } from "@mosaik/discovery";
import type { GroupPolicy } from "@mosaik/groups";
import {
  type Codec,
  checkInteger,
  checkSchemas,
  checkType,
  type OptionNames,
  type Schema,
  type SchemaOption,
  superjsonCodec,
} from "@mosaik/primitives";
import * as v from "valibot";
import type { Durability } from "./collection.ts";
import { collectionNameMax } from "./config.ts";
import type { Content, Machine } from "./machine.ts";
import { addWrites, type CollectionAccess } from "./operations.ts";
import { type Updates, Values } from "./values.ts";

/** Options that the definitions of all kinds of collections share. */
export interface CollectionOptions {
  /**
   * Increase it with every change of an update, a capacity or another rule. **A new version without `previous`
   * is a collection of its own, which starts empty.** Default: 1.
   */
  readonly version?: number;
  /**
   * The definition of the previous version, with the same name, kind, durability and codec. Nodes of both
   * releases share the collection. The previous rules apply until all members have the new ones, and then all
   * switch at the same version of the collection.
   */
  readonly previous?: CollectionVersions;
  readonly durability: Durability;
  /**
   * Rules for the peers that may read and write the collection, such as `jwtTickets()`, beside knowing its key. Each writer
   * checks the others. In `defineCollections`, that of the group counts. Default: all who know the key.
   */
  readonly allow?: GroupPolicy;
}

/** One collection of a definition. */
export interface CollectionPart {
  readonly name: string;
  readonly kind: string;
  /** The id of the codec of its values. */
  readonly codec: string;
  /** Creates the machine. `latest`: the schemas of a later version, with which this node reads the items. */
  readonly machine: (latest?: Content) => Machine<unknown>;
}

/** The versions of a definition. */
export interface CollectionVersions {
  readonly name: string;
  readonly kind: string;
  readonly durability: Durability;
  /** That of the first version. */
  readonly signature: string;
  /** Rules for the peers that may read and write, beside knowing the key. Default: all who know it. */
  readonly allow?: GroupPolicy;
  /** The collections of each version, the first one first. */
  readonly versions: readonly {
    readonly version: number;
    readonly collections: readonly CollectionPart[];
  }[];
}

/**
 * The definition of a collection, created by `defineMap` and similar functions. All members of the collection must use
 * the same name, version, kind, durability, codec and names of updates: nodes with other definitions do not
 * find each other.
 */
export interface CollectionDefinition<Reader, Writer, Batch = unknown> extends CollectionVersions {
  /** The collections of the definition: one, or those of `defineCollections`. */
  readonly collections: readonly CollectionPart[];
  /** Creates a reader's handle. */
  readonly reader: (access: CollectionAccess) => Reader;
  /** Creates a writer's handle. */
  readonly writer: (access: CollectionAccess) => Writer;
  /** Creates the object with which a batch is built. */
  readonly batch: (collection: number) => Batch;
}

/**
 * Checks the shared options and returns the versions of a definition. `more`: what all members must have in
 * common, beside the shared options.
 */
export function versionsOf(
  kind: string,
  name: string,
  init: CollectionOptions,
  collections: readonly CollectionPart[],
  more: readonly string[],
): CollectionVersions {
  const { version = 1, durability, previous } = init;
  const signature = signatureOf(kind, name, init, more);
  checkPolicy("allow", init.allow, { read: true, write: true });
  const own = { version, collections };
  const allow = init.allow && { allow: init.allow };
  if (previous === undefined) {
    return { name, kind, durability, signature, ...allow, versions: [own] };
  }
  const before = previous.versions.at(-1);
  const shape = (parts: readonly CollectionPart[] = []): string =>
    JSON.stringify(parts.map((part) => [part.name, part.kind, part.codec]));
  if (
    JSON.stringify([previous.name, previous.kind, previous.durability]) !==
      JSON.stringify([name, kind, durability]) ||
    shape(before?.collections) !== shape(collections)
  ) {
    const same = "the same name, kind, durability, codec and collections";
    throw new TypeError(`the previous version of "${name}" must have ${same}`);
  }
  if (version <= (before?.version ?? 0)) {
    const expected = `above the previous one, ${before?.version}`;
    throw new RangeError(`the version of "${name}" must be ${expected}, got ${version}`);
  }
  const { allow: _, ...shared } = previous;
  return { ...shared, ...allow, versions: [...previous.versions, own] };
}

/** The rules of a version, with the schemas of a later one: this node reads all items with these. */
export function readBy<Rules extends Content>(rules: Rules, latest: Content | undefined): Rules {
  if (latest === undefined) return rules;
  const keys = latest.keys ?? rules.keys;
  const values = latest.values && rules.values?.readBy(latest.values);
  return { ...rules, ...(keys && { keys }), ...(values && { values }) };
}

function signatureOf(
  kind: string,
  name: string,
  init: CollectionOptions,
  more: readonly string[],
): string {
  const { version = 1, durability } = init;
  if (name.length === 0 || name.length > collectionNameMax) {
    throw new RangeError(
      `the name of a collection must have 1 to ${collectionNameMax} characters, got ${name.length}`,
    );
  }
  checkInteger("the version of a collection", version, 0, 0xffff);
  if (durability !== "fsync" && durability !== "memory") {
    throw new TypeError(`unknown durability "${durability}": expected "fsync" or "memory"`);
  }
  return JSON.stringify([kind, name, version, durability, ...more]);
}

/** Options of collections with values of any type. */
export interface ValuesInit<Value, Known extends Updates<Value>, Input = Value>
  extends CollectionOptions {
  /** The schema of values, from any Standard Schema library. */
  readonly schema: SchemaOption<Value, Input>;
  /** Codec for values. Default: superjson. */
  readonly codec?: Codec<Value>;
  /** Functions that `update` can call by name. They cannot be combined with a schema that converts values. */
  readonly updates?: Known;
}

/** Options of collections with keys and values. */
export interface KeyedInit<Key, Value, Known extends Updates<Value>, Input = Value>
  extends ValuesInit<Value, Known, Input> {
  /** The schema of keys. It may normalize them, as `trim()` does, but not convert them. Default: any string. */
  readonly key?: Schema<Key>;
}

export const sharedOptions: OptionNames<CollectionOptions> = {
  durability: true,
  version: true,
  previous: true,
  allow: true,
};

export const valuesOptions: OptionNames<ValuesInit<never, never>> = {
  schema: true,
  ...sharedOptions,
  codec: true,
  updates: true,
};

export const keyedOptions: OptionNames<KeyedInit<never, never, never>> = {
  ...valuesOptions,
  key: true,
};

/** The schema of a collection's keys. */
export function keysOf<Key>({ key }: { readonly key?: Schema<Key> }): Schema<Key> {
  return key ?? (v.string() as Schema as Schema<Key>); // without `key`, `Key` defaults to `string`
}

/** The settings of a collection's machine, and the parts of its signature. */
export function valueRules<Value, Known extends Updates<Value>>(
  init: ValuesInit<Value, Known, unknown>,
) {
  const codec = init.codec ?? (superjsonCodec as Codec<Value>); // the schema checks the values
  const updates = init.updates ?? {};
  const values = new Values(codec, init.schema, updates);
  return { values, codecId: codec.id, updateNames: Object.keys(updates).sort() };
}

/**
 * Creates the definition of a collection. `signature`: what all members must have in common, beside the
 * shared options; the id of the codec first.
 */
export function createDefinition<Reader extends object, Writer, Batch extends object>(
  kind: string,
  name: string,
  init: CollectionOptions & { readonly key?: Schema; readonly schema: Schema },
  signature: readonly string[],
  make: Pick<CollectionPart, "machine"> &
    Pick<CollectionDefinition<Reader, Writer, Batch>, "reader" | "batch">,
): CollectionDefinition<Reader, Writer, Batch> {
  const { machine, reader, batch } = make;
  const { schema } = init;
  checkType(
    `\`schema\` of "${name}"`,
    "a schema, such as z.string()",
    schema,
    schema !== undefined,
  );
  checkSchemas(`"${name}"`, init, ["schema", "key"]);
  const collections = [{ name, kind, machine, codec: signature[0] ?? "" }];
  return {
    ...versionsOf(kind, name, init, collections, signature),
    collections,
    reader,
    writer: (access) => {
      const handle = reader(access);
      addWrites(handle, access, batch(access.collection));
      return handle as unknown as Writer; // it has the methods of `Batch` now, which a writer has too
    },
    batch,
  };
}
