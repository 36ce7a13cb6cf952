import { isMosaikError, MosaikError } from "@mosaik/primitives";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { type ClientHolder, inventoryPages } from "../../client/keyspace.ts";
import { reservedPrefix } from "../../config.ts";
import { dropCollection, inventoryCollection, probe } from "../../engine/common-operations.ts";
import { type CollectionInfo, call, type EngineRef } from "../../engine/operation.ts";
import { checkSpace, type SpaceOptions, spaceIn } from "../../engine/spaces/names.ts";
import { isQueueOrLog } from "../../engine/stored-collection.ts";
import { type FindOptions, findByName } from "./find.ts";
import {
  type CollectionReport,
  readCollectionReport,
  reportOfRecord,
  toolsCollection,
} from "./operations.ts";

/**
 * Yields the collections, queues, event logs and consumer groups of one space, sorted by name, in pages of up to
 * 1,000. A queue or a log that this node may not read has a `problem` in place of its status.
 *
 * @throws `NOT_ALLOWED` if the network uses tickets and this node lacks the grant `list:data`.
 */
export async function* listCollections(
  { client }: ClientHolder,
  options?: WaitOptions & SpaceOptions & { readonly onlyQueuesAndLogs?: boolean | undefined },
): AsyncGenerator<CollectionReport[], void> {
  for await (const page of inventoryPages(client, options)) {
    const reports = await Promise.all(page.map((one) => describeListed(client, one, options)));
    yield reports.filter((report) => report !== null);
  }
}

/** Describes a record of the inventory. A queue or a log costs a read, and is `null` if it has been dropped since. */
export async function describeListed(
  client: KeyspaceClient,
  collection: CollectionInfo,
  options: WaitOptions | undefined,
): Promise<CollectionReport | null> {
  if (!isQueueOrLog(collection)) return reportOfRecord(collection);
  try {
    return await readReport(client, collection, options);
  } catch (error) {
    // These concern one collection, which must not hide the others.
    if (!isMosaikError(error, "NOT_ALLOWED") && !isMosaikError(error, "REJECTED")) throw error;
    return { ...reportOfRecord(collection), problem: error.message };
  }
}

/**
 * Describes the collection, queue, event log or consumer group (`LOG#GROUP`) with a name, if there is one.
 *
 * @throws `NOT_ALLOWED` if the network uses tickets and this node may not read it.
 */
export async function describeCollection(
  { client }: ClientHolder,
  name: string,
  options?: FindOptions,
): Promise<CollectionReport | undefined> {
  const found = await findByName(client, name, options);
  return (found && (await readReport(client, found, options))) ?? undefined;
}

/** Drops a collection as `node.data.drop` does, but only from the given `space` if there is one. */
export async function dropByName(
  { client }: ClientHolder,
  name: string,
  options?: FindOptions,
): Promise<boolean> {
  if (name.startsWith(reservedPrefix))
    throw new MosaikError("REJECTED", `"${name}" belongs to mosaik itself, and cannot be dropped`);
  const found = await findByName(client, name, options);
  if (found === undefined) return false;
  // The client would send the call to where it has last found the name, which may be another copy.
  const executor = options?.space === undefined ? client : client.inSpace(options.space);
  await executor.run(call(found, dropCollection, null), options);
  return true;
}

/** Resolves once a space has answered a read, and has said which other spaces exist. */
export async function probeSpace({ client }: ClientHolder, space: string): Promise<void> {
  const renewed = client.inSpace(space).requestOutlook();
  await client.run(call({ ...inventoryCollection, space }, probe, null));
  await renewed();
}

/** The read is addressed to the space, and not to the collection, so that it does not wait for a move. */
async function readReport(
  client: KeyspaceClient,
  collection: EngineRef,
  options: WaitOptions | undefined,
): Promise<CollectionReport | null> {
  const place = spaceIn(collection);
  const tools = { ...toolsCollection, space: checkSpace(collection.space) };
  const report = await client.run(call(tools, readCollectionReport, collection), options);
  return report && { ...report, ...place };
}
