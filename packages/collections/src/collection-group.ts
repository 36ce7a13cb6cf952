import { checkDefineArguments, checkOptions, waitOptions } from "@mosaik/primitives";
import type { WriteOptions } from "./collection.ts";
import { sharedCollectionsMax } from "./config.ts";
import {
  type CollectionDefinition,
  type CollectionOptions,
  sharedOptions,
  versionsOf,
} from "./definition.ts";
import type { CollectionOperation, ResultsOf } from "./operations.ts";
import { type CollectionAccess, executeOperations } from "./operations.ts";

/** Definitions by the names under which their collections are used. */
export type CollectionDefinitions = Readonly<
  Record<string, CollectionDefinition<unknown, unknown, unknown>>
>;

/** The readers of several collections in one group. Closing any of them closes all. */
export type CollectionsReader<Parts extends CollectionDefinitions> = AsyncDisposable & {
  readonly collections: {
    readonly [Name in keyof Parts]: Parts[Name] extends CollectionDefinition<
      infer Reader,
      infer _,
      infer _
    >
      ? Reader
      : never;
  };
  /** Closes the handle. The member stops when the last handle is closed. Idempotent. */
  close(): Promise<void>;
};

/** The writers of several collections in one group. Closing any of them closes all. */
export type CollectionsWriter<Parts extends CollectionDefinitions> = AsyncDisposable & {
  readonly collections: {
    readonly [Name in keyof Parts]: Parts[Name] extends CollectionDefinition<
      infer _,
      infer Writer,
      infer _
    >
      ? Writer
      : never;
  };
  /** Closes the handle. The member stops when the last handle is closed. Idempotent. */
  close(): Promise<void>;
  /**
   * Executes changes of several collections atomically: all of them or, if one is refused, none.
   *
   * @throws MosaikError as for every write; `TOO_LARGE` from 512 KiB on.
   */
  batch<const Operations extends readonly CollectionOperation<unknown>[]>(
    build: (to: BatchOf<Parts>) => Operations,
    options?: WriteOptions,
  ): Promise<ResultsOf<Operations>>;
};

/** The objects with which a batch is built, by collection. */
export type BatchOf<Parts extends CollectionDefinitions> = {
  readonly [Name in keyof Parts]: Parts[Name] extends CollectionDefinition<
    infer _,
    infer _,
    infer Batch
  >
    ? Batch
    : never;
};

/**
 * Defines several collections that share a group: one leader, one log and one set of connections, with batches
 * across all collections. Useful for small collections and those that change together.
 *
 * @throws `TypeError` if a collection has another durability, or a previous version that the group lacks; `RangeError` if there are none or more than 64, or
 * if the name does not have 1 to 128 characters.
 * @example
 * ```ts
 * import { defineList, defineMap, defineCollections } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const durability = "memory";
 * const Shop = defineCollections("shop", {
 *   durability,
 *   collections: {
 *     stock: defineMap("stock", { durability, schema: z.number() }),
 *     orders: defineList("orders", { durability, schema: z.string() }),
 *   },
 * });
 * console.log(Shop.collections.length); // 2
 * ```
 */
export function defineCollections<const Parts extends CollectionDefinitions>(
  name: string,
  options: CollectionOptions & { readonly collections: Parts },
): CollectionDefinition<CollectionsReader<Parts>, CollectionsWriter<Parts>> {
  checkDefineArguments("defineCollections", name, options, { collections: true, ...sharedOptions });
  const names = Object.keys(options.collections).sort();
  const parts = names.map(
    (name) => options.collections[name] as CollectionDefinition<unknown, unknown>,
  ); // the name comes from the same object
  if (names.length === 0 || names.length > sharedCollectionsMax) {
    throw new RangeError(
      `a group must have 1 to ${sharedCollectionsMax} collections, got ${names.length}`,
    );
  }
  for (const { name: part, durability, collections, versions, allow } of parts) {
    // All parts share one group, so a rule of a single part could not be enforced.
    if (allow !== undefined) {
      throw new TypeError(
        `"${part}" has an "allow" of its own, which has no effect in the group "${name}": give "allow" to defineCollections() instead`,
      );
    }
    if (durability !== options.durability || collections.length !== 1) {
      const expected = `expected a single collection with the durability "${options.durability}"`;
      throw new TypeError(`cannot add "${part}" to the group "${name}": ${expected}`);
    }
    if (versions.length > 1 && options.previous === undefined) {
      throw new TypeError(
        `"${part}" has a previous version, and the group "${name}" has none: give the group a new version, and name its previous one`,
      );
    }
  }
  const signatures = parts.map(({ signature }, at) => `${names[at]} ${signature}`);
  const each = (access: CollectionAccess, kind: "reader" | "writer"): Record<string, unknown> =>
    named(names, (at) => {
      const part = parts[at];
      return part?.[kind]({ ...access, name: part.name, collection: at });
    });
  const closing = (access: CollectionAccess): AsyncDisposable & { close(): Promise<void> } => ({
    close: () => access.close(),
    [Symbol.asyncDispose]: () => access.close(),
  });
  const collections = parts.flatMap((part) => part.collections);
  // TypeScript cannot infer the types of properties that are created in a loop.
  const batchOf = named(names, (at) => parts[at]?.batch(at)) as BatchOf<Parts>;
  return {
    ...versionsOf("collections", name, options, collections, signatures),
    collections,
    reader: (access) =>
      ({ ...closing(access), collections: each(access, "reader") }) as CollectionsReader<Parts>,
    writer: (access) =>
      ({
        ...closing(access),
        collections: each(access, "writer"),
        batch: async (
          build: (to: BatchOf<Parts>) => readonly CollectionOperation<unknown>[],
          options?: WriteOptions,
        ) => {
          checkOptions("batch()", options, waitOptions);
          return executeOperations(access, build(batchOf), options);
        },
      }) as CollectionsWriter<Parts>,
    batch: () => undefined,
  };
}

function named(names: readonly string[], make: (at: number) => unknown): Record<string, unknown> {
  return Object.fromEntries(names.map((name, at) => [name, make(at)]));
}
