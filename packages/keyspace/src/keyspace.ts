import type { Discovery } from "@mosaik/discovery";
import { checkOptions, checkType, MosaikError, waitOptions } from "@mosaik/primitives";
import type { Service, ServiceFactory } from "@mosaik/transport";
import { KeyspaceClient, type WaitOptions } from "./client/client.ts";
import { reservedPrefix } from "./config.ts";
import { ClientSection } from "./diagnostics/client-section.ts";
import {
  catalogCollection,
  dropCollection,
  listCollections,
  lookUpCollection,
} from "./kinds/common.ts";
import { type CollectionInfo, call } from "./operation.ts";
import { version } from "./version.ts";

/** The shared data of a network as a whole: `node.data`. Collections are opened with `node.open`. */
export interface Keyspace extends Service {
  /**
   * Lists the application's collections and queues, sorted by name.
   *
   * @throws `UNAVAILABLE` if there is no data node, or `NO_QUORUM` if most of them are missing.
   * `NOT_ALLOWED` without the grant `list:data`, in a network that asks for tickets.
   */
  list(options?: WaitOptions): Promise<CollectionInfo[]>;
  /**
   * Removes a collection or queue with all its entries, which frees its name for any kind. **This cannot be undone.**
   * Handles that are still open see an empty collection, and create it again with their next write.
   *
   * @returns Whether there was a collection with this name.
   * @throws `UNAVAILABLE`, `NO_QUORUM` or `UNKNOWN_OUTCOME`. `NOT_ALLOWED` without the grant
   * `manage:collection:NAME` or `manage:queue:NAME`, in a network that asks for tickets.
   */
  drop(name: string, options?: WaitOptions): Promise<boolean>;
  /**
   * Continues with the key space that the data nodes have now, after calls have failed with `DATA_LOST`. Open handles
   * work again, but watches and replicas have ended and must be started anew. It has no effect at other times.
   */
  acceptDataLoss(): void;
  /** The client below collections, transactions and locks. Applications do not need it. */
  readonly client: KeyspaceClient;
}

/** The client of the key space as a service. It costs nothing until it is used. */
export function keyspace(): ServiceFactory<Keyspace, { discovery: Discovery }> {
  return {
    package: { name: "@mosaik/keyspace", version },
    dependencies: ["discovery"],
    create: (context, { discovery }) => {
      const client = new KeyspaceClient(context, discovery);
      context.diagnostics.addSection(ClientSection, () => client.report());
      return {
        client,
        list: async (options) => {
          checkOptions("list()", options, waitOptions);
          return list(client, options);
        },
        drop: async (name, options) => {
          checkType("the name of a collection", "a string", name, typeof name === "string");
          checkOptions("drop()", options, waitOptions);
          if (name.startsWith(reservedPrefix)) {
            throw new MosaikError(
              "REJECTED",
              `"${name}" belongs to mosaik itself, and cannot be dropped`,
            );
          }
          const collection = await client.run(
            call(catalogCollection, lookUpCollection, name),
            options,
          );
          if (collection !== undefined)
            await client.run(call(collection, dropCollection, null), options);
          return collection !== undefined;
        },
        acceptDataLoss: () => client.acceptDataLoss(),
        close: () => client.close(),
      };
    },
  };
}

async function list(
  client: KeyspaceClient,
  options: WaitOptions | undefined,
): Promise<CollectionInfo[]> {
  const all: CollectionInfo[] = [];
  for (;;) {
    const after = all.at(-1)?.name ?? "";
    const page = await client.run(call(catalogCollection, listCollections, { after }), options);
    if (page.length === 0) return all.filter(({ name }) => !name.startsWith(reservedPrefix));
    all.push(...page);
  }
}
