import { checkDefineArguments } from "@mosaik/primitives";
import { sharedStoresMax } from "./config.ts";
import { type StoreDefinition, type StoreInit, sharedOptions, versionsOf } from "./definition.ts";
import type { ResultsOf, StoreOperation } from "./operations.ts";
import { executeOperations, type StoreAccess } from "./operations.ts";
import type { WriteOptions } from "./store.ts";

/** Definitions by the names under which their stores are used. */
export type StoreDefinitions = Readonly<Record<string, StoreDefinition<unknown, unknown, unknown>>>;

/** The readers of several stores in one group. Closing any of them closes all. */
export type StoresReader<Parts extends StoreDefinitions> = AsyncDisposable & {
  readonly stores: {
    readonly [Name in keyof Parts]: Parts[Name] extends StoreDefinition<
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

/** The writers of several stores in one group. Closing any of them closes all. */
export type StoresWriter<Parts extends StoreDefinitions> = AsyncDisposable & {
  readonly stores: {
    readonly [Name in keyof Parts]: Parts[Name] extends StoreDefinition<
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
   * Executes changes of several stores atomically: all of them or, if one is refused, none.
   *
   * @throws StoreError as for every write; `STORE_CHANGE_TOO_LARGE` from 512 KiB on.
   */
  batch<const Operations extends readonly StoreOperation<unknown>[]>(
    build: (to: BatchOf<Parts>) => Operations,
    options?: WriteOptions,
  ): Promise<ResultsOf<Operations>>;
};

/** The objects with which a batch is built, by store. */
export type BatchOf<Parts extends StoreDefinitions> = {
  readonly [Name in keyof Parts]: Parts[Name] extends StoreDefinition<infer _, infer _, infer Batch>
    ? Batch
    : never;
};

/**
 * Defines several stores that share a group: one leader, one log and one set of connections, with batches
 * across all stores. Useful for small stores and those that change together.
 *
 * @throws `TypeError` if a store has another durability, or a previous version that the group lacks; `RangeError` if there are none or more than 64, or
 * if the name does not have 1 to 128 characters.
 * @example
 * ```ts
 * import { defineList, defineMap, defineStores } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const durability = "memory";
 * const Shop = defineStores("shop", {
 *   durability,
 *   stores: {
 *     stock: defineMap("stock", { durability, schema: z.number() }),
 *     orders: defineList("orders", { durability, schema: z.string() }),
 *   },
 * });
 * console.log(Shop.stores.length); // 2
 * ```
 */
export function defineStores<const Parts extends StoreDefinitions>(
  name: string,
  options: StoreInit & { readonly stores: Parts },
): StoreDefinition<StoresReader<Parts>, StoresWriter<Parts>> {
  checkDefineArguments("defineStores", name, options, { stores: true, ...sharedOptions });
  const names = Object.keys(options.stores).sort();
  const parts = names.map((name) => options.stores[name] as StoreDefinition<unknown, unknown>); // the name comes from the same object
  if (names.length === 0 || names.length > sharedStoresMax) {
    throw new RangeError(`a group must have 1 to ${sharedStoresMax} stores, got ${names.length}`);
  }
  for (const { name, durability, stores, versions } of parts) {
    if (durability !== options.durability || stores.length !== 1) {
      const expected = `expected a single store with the durability "${options.durability}"`;
      throw new TypeError(`cannot add "${name}" to the group "${name}": ${expected}`);
    }
    if (versions.length > 1 && options.previous === undefined) {
      throw new TypeError(
        `"${name}" has a previous version, and the group "${name}" has none: give the group a new version, and name its previous one`,
      );
    }
  }
  const signatures = parts.map(({ signature }, at) => `${names[at]} ${signature}`);
  const each = (access: StoreAccess, kind: "reader" | "writer"): Record<string, unknown> =>
    named(names, (at) => {
      const part = parts[at];
      return part?.[kind]({ ...access, name: part.name, store: at });
    });
  const closing = (access: StoreAccess): AsyncDisposable & { close(): Promise<void> } => ({
    close: () => access.close(),
    [Symbol.asyncDispose]: () => access.close(),
  });
  const stores = parts.flatMap((part) => part.stores);
  // TypeScript cannot infer the types of properties that are created in a loop.
  const batchOf = named(names, (at) => parts[at]?.batch(at)) as BatchOf<Parts>;
  return {
    ...versionsOf("stores", name, options, stores, signatures),
    stores,
    reader: (access) =>
      ({ ...closing(access), stores: each(access, "reader") }) as StoresReader<Parts>,
    writer: (access) =>
      ({
        ...closing(access),
        stores: each(access, "writer"),
        batch: async (
          build: (to: BatchOf<Parts>) => readonly StoreOperation<unknown>[],
          options?: WriteOptions,
        ) => executeOperations(access, build(batchOf), options),
      }) as StoresWriter<Parts>,
    batch: () => undefined,
  };
}

function named(names: readonly string[], make: (at: number) => unknown): Record<string, unknown> {
  return Object.fromEntries(names.map((name, at) => [name, make(at)]));
}
