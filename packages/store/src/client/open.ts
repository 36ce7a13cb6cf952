// biome-ignore-all lint/style/useShorthandFunctionType: editors show the docstring of a call signature
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import {
  checkOptions,
  quoteArguments,
  quoteForShell,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { ServiceFactory } from "@mosaik/transport";
import { getBounds } from "../engine/bound-operations.ts";
import { createCollection } from "../engine/common-operations.ts";
import { type CollectionRef, call } from "../engine/operation.ts";
import { defaultSpace } from "../engine/spaces/names.ts";
import { followDefinition } from "./bounds.ts";
import type { KeyspaceClient, WaitOptions } from "./client.ts";
import { type CollectionDefinition, checkCollectionDefinition } from "./definition.ts";
import type { Keyspace } from "./keyspace.ts";
import { waitOutOutage } from "./patience.ts";

/** The type of `node.open`. */
export interface Open {
  /**
   * Opens a collection, a job queue or an event log, and creates it if it does not exist. The handle holds no
   * data and needs no closing, so you can open it once at startup. The same calls work on a data
   * node and on a client.
   *
   * Opening never deletes. The retention, duplicate window, limit and `keepHighest` of a definition apply
   * if it creates the collection. After that, an omitted option changes nothing, and a stated option
   * can only keep more. Any other difference is logged as a warning, and takes `configure` on the handle.
   *
   * @param definition - the result of `defineMap`, `defineQueue` or a similar function.
   * @throws `INCOMPATIBLE` if the name is already in use with another kind or codec. The message
   * says what is stored there.
   * @throws `UNAVAILABLE` if no data node of its space answers within ten seconds or a longer `writeTimeoutMs`, and
   * `NO_QUORUM` if a majority of them is missing. Creating also needs the default space. It is always safe to call
   * `open` again.
   * @throws `NOT_ALLOWED` if the network uses tickets and this node has no grant for the collection
   * or queue. Opening an event log needs no grant, but each call on it does.
   * @example
   * ```ts
   * const Accounts = defineMap("accounts", { schema: z.number() });
   *
   * const accounts = await node.open(Accounts);
   * await accounts.set("ann", 100);
   * ```
   */
  <Handle>(definition: CollectionDefinition<Handle>, options?: WaitOptions): Promise<Handle>;
}

/** `node.open` as a service. */
export function openService(): ServiceFactory<Open, { data: Keyspace }> {
  return {
    dependencies: ["data"],
    create: ({ log }, { data: { client } }) => {
      const reported = new Set<string>();
      const open = async <Handle>(
        definition: CollectionDefinition<Handle>,
        options?: WaitOptions,
      ) => {
        checkCollectionDefinition("open()", definition);
        checkOptions("open()", options, waitOptions);
        await waitOutOutage(client, options?.signal, async () => {
          try {
            await client.locate(definition, options);
            await prepare(client, definition, options);
          } catch (error) {
            // Opening again is always safe, so the caller only needs to know why there was no answer.
            if (!isMosaikError(error, "UNKNOWN_OUTCOME")) throw error;
            throw isMosaikError(error.cause)
              ? error.cause
              : new MosaikError("UNAVAILABLE", error.message);
          }
        });
        const { name, space: named = defaultSpace } = definition;
        const space = client.spaceOf(definition);
        if (space !== named && !reported.has(name)) {
          reported.add(name);
          const message = `"${name}" is in the space "${space}" and is used there, but its definition names "${named}". Put the right space into the definition, or move it with \`mosaik data move --to ${quoteForShell(named)} ${quoteArguments(name)}\``;
          log.warn(message, { name, space });
        }
        return definition.createHandle(client);
      };
      return Object.assign(open, { close: async () => {} });
    },
  };
}

async function prepare(
  client: KeyspaceClient,
  collection: CollectionRef,
  options: WaitOptions | undefined,
): Promise<void> {
  // Most collections exist already, and a read spares the log an entry for each process that starts.
  const find = () => client.run(call(collection, getBounds, null), options);
  let stored = await find();
  if (stored === undefined) {
    const wait = { ...options, isInternal: true };
    await client.run(call(collection, createCollection, null), wait).catch((error: unknown) => {
      // A node that may only read sees an empty collection until a writer creates it.
      if (!isMosaikError(error, "NOT_ALLOWED")) throw error;
    });
    // Another definition may have been faster.
    if (collection.bounds !== undefined) stored = await find();
  }
  if (stored !== undefined) await followDefinition(client, collection, stored, options);
}
