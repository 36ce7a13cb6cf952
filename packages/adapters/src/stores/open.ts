import {
  type CacheLimitOptions,
  type CollectionDefinition,
  checkType,
  type KeyspaceServices,
} from "mosaik/internal/adapters";

/** What a store needs of a node. Every node from `createNode` has it, whether or not it is a data node. */
export type StoreNode = Pick<KeyspaceServices, "data" | "open" | "transaction">;

/** The limit of each map that the stores of a node use, as text. */
const limitsInUse = new WeakMap<StoreNode["data"], Map<string, string>>();

/**
 * Returns a function that opens a collection on its first call. The libraries create their stores synchronously, and an
 * application must be able to start while the data nodes are away.
 *
 * @param owner - the name of the store, for the error message.
 * @throws `TypeError` if `node` is not a node, or if another of its stores uses the map with another limit.
 */
export function openOnFirstUse<Handle>(
  owner: string,
  node: StoreNode,
  definition: CollectionDefinition<Handle>,
  limit: CacheLimitOptions | undefined,
): () => Promise<Handle> {
  const isNode = typeof node?.open === "function";
  checkType(`the first argument of ${owner}`, "a node from `await createNode()`", node, isNode);
  checkSameLimit(owner, node, definition.name, limit);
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

/** A limit applies to the whole map, so the limit of one store would evict or refuse the entries of another. */
function checkSameLimit(
  owner: string,
  { data }: StoreNode,
  name: string,
  limit: CacheLimitOptions | undefined,
): void {
  const limits = limitsInUse.get(data) ?? new Map<string, string>();
  limitsInUse.set(data, limits);
  const own = limit ? `the limit ${JSON.stringify(limit, Object.keys(limit).sort())}` : "no limit";
  const other = limits.get(name) ?? own;
  // After a hot reload, the other store may be an earlier version of this one.
  if (other !== own && !data.client.context.lifecycle.hasHotReloads) {
    throw new TypeError(
      `${owner} has ${own}, but another store uses the map "${name}" with ${other}: give each its own name, or both the same limit`,
    );
  }
  limits.set(name, own);
}
