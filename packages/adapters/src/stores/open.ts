import type { CollectionDefinition, KeyspaceServices } from "@mosaik/keyspace";
import { checkType } from "@mosaik/primitives";

/** What a store needs of a node. Every node from `createNode` has it, whether or not it is a data node. */
export type StoreNode = Pick<KeyspaceServices, "data" | "open">;

/**
 * Returns a function that opens a collection on its first call. The libraries create their stores synchronously, and an
 * application must be able to start while the data nodes are away.
 *
 * @param owner - the name of the store, for the error message.
 * @throws `TypeError` if `node` is not a node.
 */
export function openOnFirstUse<Handle>(
  owner: string,
  node: StoreNode,
  definition: CollectionDefinition<Handle>,
): () => Promise<Handle> {
  const isNode = typeof node?.open === "function";
  checkType(`the first argument of ${owner}`, "a node from `await createNode()`", node, isNode);
  let opening: Promise<Handle> | undefined;
  return () => {
    opening ??= node.open(definition).catch((error: unknown) => {
      // If the failure were kept, one outage during the start would break the store for good.
      opening = undefined;
      throw error;
    });
    return opening;
  };
}
