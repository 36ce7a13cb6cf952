import type { Discovery } from "@mosaik/discovery";
import { GroupKey, type Groups } from "@mosaik/groups";
import { digest, encodeId, MosaikError, type NetworkId } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import { missingGrant, type ServiceContext, type ServiceFactory } from "@mosaik/transport";
import { localReaders } from "../../client/local-readers.ts";
import { quotaBytesMin, replicasMax, servedSpacesMax } from "../../config.ts";
import { keepData } from "../../engine/rights.ts";
import { checkSpace, defaultSpace } from "../../engine/spaces/names.ts";
import { version } from "../../version.ts";
import type { DataNode, DataNodeOptions, DataNodeWiring } from "./data-node-api.ts";

const optionNames: OptionNames<DataNodeOptions> = {
  founders: true,
  joinOnly: "boolean",
  space: true,
  replicas: true,
  replaceAfterMs: true,
  leaveOnClose: "boolean",
  storage: true,
  quotaBytes: true,
  engine: true,
  timings: true,
  tuning: true,
};

/**
 * Makes a node of `composeNode` a data node. It stores bytes and runs only built-in operations, so it needs none of
 * the application's definitions. `createNode` adds this service if it is given `dir` or `data: "memory"`.
 *
 * A node with `admit` or `grants` checks the grants of its clients. It needs the grant `keep:data` itself, and fails to
 * start with `NOT_ALLOWED` without it.
 *
 * @example
 * ```ts
 * import { dataNode, defineMap, keyspaceClient } from "@mosaik/store";
 * import { composeNode, diagnostics, discovery, groups, libp2pTransport } from "mosaik/advanced";
 *
 * const server = await composeNode({
 *   network: "shop",
 *   transport: libp2pTransport(),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *     discovery: discovery(),
 *     groups: groups(),
 *     dataNode: dataNode({ founders: 1 }),
 *     ...keyspaceClient(),
 *   },
 * });
 * const stock = await server.open(defineMap("stock", { schema: z.number() }));
 * await stock.set("nail", 100); // kept in memory, because the data node has no storage
 * ```
 */
export function dataNode(
  options: DataNodeOptions,
): ServiceFactory<DataNode, { discovery: Discovery; groups: Groups }> {
  checkOptions("dataNode()", options, optionNames);
  return wiredDataNode(options);
}

/** As {@link dataNode}, for the nodes that `mosaik` starts. */
export function wiredDataNode(
  options: DataNodeWiring,
): ServiceFactory<DataNode, { discovery: Discovery; groups: Groups }> {
  const spaces = checkServedSpaces(options);
  if (options.servesEverySpace && options.space !== undefined)
    throw new TypeError("a data node that stands in for every space takes no `space`");
  return {
    package: { name: "@mosaik/store", version },
    dependencies: ["discovery", "groups"],
    create: async (context, { discovery, groups }) => {
      await checkMayKeepData(context);
      // A client never loads the code of a data node.
      const { startDataNode } = await context.clock.load(import("./start.ts"));
      const storage = options.storage ?? groups.storage;
      if (options.replicas !== undefined && !storage.durable) throw replicasInMemory();
      if (options.leaveOnClose && !storage.durable)
        throw new TypeError("`leaveOnClose` needs a data node on disk");
      if (options.joinOnly && !storage.durable) throw joinOnlyInMemory();
      const key = keyspaceGroupKey(context.networkId, storage.durable);
      const readers = new Map();
      localReaders.set(discovery, readers);
      return startDataNode({ context, discovery, groups, options, storage, key, readers }, spaces);
    },
  };
}

/** Returns the spaces of a data node. @throws `TypeError` or `RangeError` if one of these options is not valid. */
export function checkServedSpaces({
  space = defaultSpace,
  quotaBytes,
  replicas,
  replaceAfterMs,
}: Pick<
  DataNodeOptions,
  "space" | "quotaBytes" | "replicas" | "replaceAfterMs"
>): readonly string[] {
  const names: readonly unknown[] = [space].flat();
  const areNames = names.every((name) => typeof name === "string");
  checkType("space", "a name or a list of names", space, areNames);
  const spaces = [space].flat().map((name) => checkSpace(name));
  const { length } = spaces;
  if (length === 0 || length > servedSpacesMax || new Set(spaces).size < length) {
    throw new RangeError(
      `space must list 1 to ${servedSpacesMax} different names, got ${JSON.stringify(spaces)}`,
    );
  }
  if (quotaBytes !== undefined) checkInteger("quotaBytes", quotaBytes, quotaBytesMin * length);
  if (replicas !== undefined) checkInteger("replicas", replicas, 1, replicasMax);
  if (replaceAfterMs !== undefined) checkInteger("replaceAfterMs", replaceAfterMs, 1_000);
  return spaces;
}

function replicasInMemory(): TypeError {
  return new TypeError(
    "`replicas` needs a data node on disk: in memory, every data node holds all the spaces that it lists",
  );
}

function joinOnlyInMemory(): TypeError {
  return new TypeError(
    "`joinOnly` needs a data node on disk: data nodes in memory must be able to start their spaces again",
  );
}

/** Without the grant the other data nodes would refuse this node, and it might start a key space that no client uses. */
async function checkMayKeepData({ gate, peer }: ServiceContext): Promise<void> {
  if (!gate.checksGrants || (await gate.decide({ peer }, keepData))) return;
  const { code, message, detail, data } = missingGrant(keepData.grant);
  const remedy = "or pass `data: false` to run it as a client";
  throw new MosaikError(code, `a data node cannot start, because ${message}, ${remedy}`, {
    detail,
    data,
  });
}

/**
 * The key of the groups that replicate a network's spaces, which differ in the names of their machines. It is not a secret, because the grant
 * `keep:data` protects the group. In-memory data nodes use a different key from data nodes on disk,
 * so that neither kind ever takes over the other's log.
 */
export function keyspaceGroupKey(network: NetworkId, isDurable: boolean): GroupKey {
  const storage = isDurable ? "disk" : "memory";
  return GroupKey.of(encodeId(digest("mosaik/keyspace/group", network, storage)));
}
