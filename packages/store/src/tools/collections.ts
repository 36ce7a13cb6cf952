import { isMosaikError } from "@mosaik/primitives";
import type { KeyspaceClient, WaitOptions } from "../client/client.ts";
import { checkCollectionName } from "../client/definition.ts";
import { catalogPages, type Keyspace } from "../client/keyspace.ts";
import { type CollectionInfo, call } from "../engine/operation.ts";
import { isQueueOrLog } from "../engine/stored-collection.ts";
import {
  type CollectionReport,
  findCollection,
  readCollectionReport,
  reportOfRecord,
  toolsCollection,
} from "./operations.ts";

/**
 * Yields the application's collections, queues, event logs and consumer groups, sorted by name, in pages of up to
 * 1,000. A queue or a log that this node may not read has a `problem` in place of its status.
 *
 * @throws `NOT_ALLOWED` if the network uses tickets and this node lacks the grant `list:data`.
 */
export async function* listCollections(
  { client }: Pick<Keyspace, "client">,
  options?: WaitOptions & { readonly onlyQueuesAndLogs?: boolean | undefined },
): AsyncGenerator<CollectionReport[], void> {
  for await (const page of catalogPages(client, options)) {
    const reports = await Promise.all(page.map((one) => describeListed(client, one, options)));
    yield reports.filter((report) => report !== null);
  }
}

/** Describes a record of the catalog. A queue or a log costs a read, and is `null` if it has been dropped since. */
export async function describeListed(
  client: KeyspaceClient,
  collection: CollectionInfo,
  options: WaitOptions | undefined,
): Promise<CollectionReport | null> {
  if (!isQueueOrLog(collection)) return reportOfRecord(collection);
  try {
    return await client.run(call(toolsCollection, readCollectionReport, collection), options);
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
  { client }: Pick<Keyspace, "client">,
  name: string,
  options?: WaitOptions,
): Promise<CollectionReport | undefined> {
  checkCollectionName(name);
  const found = await client.run(call(toolsCollection, findCollection, name), options);
  if (found === undefined) return undefined;
  return (
    (await client.run(call(toolsCollection, readCollectionReport, found), options)) ?? undefined
  );
}
