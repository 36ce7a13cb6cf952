import { isMosaikError } from "@mosaik/primitives";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import type { ClientHolder } from "../../client/keyspace.ts";
import { nameKey } from "../../client/lock/names.ts";
import { revokeLease } from "../../engine/lock/ending-operations.ts";
import { leasesCollection } from "../../engine/lock/lease-operations.ts";
import { lockCollections } from "../../engine/lock/operations.ts";
import { call } from "../../engine/operation.ts";
import { checkSpace, type SpaceOptions } from "../../engine/spaces/names.ts";
import { compareKeys, type Key } from "../../engine/table.ts";
import {
  findLeases,
  type LockListing,
  type LockPage,
  type LockReport,
  readLockPage,
  readLocks,
  rowsMax,
} from "./lock-operations.ts";
import { findCollection, toolsCollection } from "./operations.ts";

/**
 * Lists the locks and elections of one space that are held or waited for, with their holders and waiters. Data nodes at
 * level 1 tell only the first 256, and `total` is then higher than the number of `locks`.
 *
 * @param options - with a `name`, only the lock, the election and the schedule of that name are listed.
 * @throws `NOT_ALLOWED` if the network uses tickets and this node lacks the grant `list:data`.
 */
export async function listLocks(
  { client }: ClientHolder,
  options?: WaitOptions & SpaceOptions & { readonly name?: string | undefined },
): Promise<LockListing> {
  const tools = { ...toolsCollection, space: checkSpace(options?.space) };
  const name = options?.name;
  const first = await client.run(call(tools, readLocks, null), options);
  const chosen = first.locks.filter((lock) => lock.name === (name ?? lock.name));
  const unread = first.total - first.locks.length;
  if (unread === 0) return { locks: chosen, total: chosen.length };
  const key = name === undefined ? undefined : nameKey("a lock", name);
  const locks: LockReport[] = [];
  try {
    for (const kind of ["lock", "election", "schedule"] as const) {
      let start: Key | undefined;
      do {
        const query = { kind, name: key, start };
        const page: LockPage = await client.run(call(tools, readLockPage, query), options);
        locks.push(...page.locks);
        start = page.next;
      } while (start !== undefined);
    }
  } catch (error) {
    if (!isMosaikError(error, "UNSUPPORTED")) throw error;
    return { locks: chosen, total: chosen.length + unread };
  }
  return { locks: locks.sort((a, b) => compareKeys(a.name, b.name)), total: locks.length };
}

/** Whether a space has any lock or election. It costs one read, and needs the grant of {@link listLocks}. */
export async function hasLocks(
  { client }: ClientHolder,
  options?: WaitOptions & SpaceOptions,
): Promise<boolean> {
  const tools = { ...toolsCollection, space: checkSpace(options?.space) };
  return (await client.run(call(tools, readLocks, null), options)).total > 0;
}

/** Chooses the lease of the holder of a lock, an election or a schedule, or the leases of the workers of a queue. */
export interface LeaseChoice extends SpaceOptions {
  readonly kind: LockReport["kind"] | "worker";
  /** For workers, this is the name of their queue. */
  readonly name: string;
  /** Chooses the leases of the node whose peer id begins like this, even if it only waits for the lock. */
  readonly peer?: string | undefined;
  /** Chooses only the holder with this fencing token. */
  readonly token?: number | undefined;
  /** Passes the lease on at once. Only fencing tokens then protect against its holder. */
  readonly force?: boolean | undefined;
}

/**
 * Ends the chosen leases, and returns their number. A lease passes on when its holder has been told, or when its time
 * is over.
 *
 * @throws `NOT_ALLOWED` if the network uses tickets and this node lacks the grant `operate:node`.
 */
export async function endLeases(
  { client }: ClientHolder,
  choice: LeaseChoice,
  options?: WaitOptions,
): Promise<number> {
  const leases = { ...leasesCollection, space: checkSpace(choice?.space) };
  const terms = { reason: "an operator has ended it", force: choice.force ?? false };
  let ended = 0;
  // Each lease has a write of its own, because the end of a worker gives all its jobs back.
  for (const id of await findChosen(client, choice, options))
    if (await client.run(call(leases, revokeLease, { id, ...terms }), options)) ended++;
  return ended;
}

/** The number of leases that {@link endLeases} would end. It needs the same grant. */
export async function countLeases(
  { client }: ClientHolder,
  choice: LeaseChoice,
  options?: WaitOptions,
): Promise<number> {
  return (await findChosen(client, choice, options)).length;
}

async function findChosen(
  client: KeyspaceClient,
  choice: LeaseChoice,
  options: WaitOptions | undefined,
): Promise<readonly string[]> {
  const { kind, name, peer, token } = choice;
  if (peer !== undefined && !/^[0-9a-f]{1,64}$/.test(peer))
    throw new RangeError(`expected a peer id or its beginning, got "${peer}"`);
  const tools = { ...toolsCollection, space: checkSpace(choice?.space) };
  const isOfQueue = kind === "worker";
  const collection = isOfQueue
    ? await client.run(call(tools, findCollection, name), options)
    : lockCollections[kind];
  if (collection === undefined) return [];
  const query = { collection, lock: isOfQueue ? "" : nameKey("a lock", name), peer, token };
  const ids: string[] = [];
  for (;;) {
    const page = await client.run(
      call(tools, findLeases, { ...query, after: ids.at(-1) }),
      options,
    );
    ids.push(...page);
    if (page.length < rowsMax) return ids;
  }
}
