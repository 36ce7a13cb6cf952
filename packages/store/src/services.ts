import type { Discovery } from "@mosaik/discovery";
import { checkOptions } from "@mosaik/primitives/internal";
import type { ServiceFactory } from "@mosaik/transport";
import { type Keyspace, keyspace } from "./client/keyspace.ts";
import { type Elections, leadService } from "./client/lock/lead.ts";
import { type Locks, lockService } from "./client/lock/lock.ts";
import { type Open, openService } from "./client/open.ts";
import { type Transact, transactionService } from "./client/transaction/transaction.ts";

/** The members that give a node access to shared data. */
export interface KeyspaceServices {
  /** Lists and drops collections and queues. See {@link Keyspace}. */
  readonly data: Keyspace;
  /** Opens a collection or a job queue. See {@link Open}. */
  readonly open: Open;
  /** Takes a distributed lock. See {@link Locks}. */
  readonly lock: Locks;
  /** Runs a function on one node at a time (leader election). See {@link Elections}. */
  readonly lead: Elections;
  /** Runs a serializable transaction over any collections and queues. See {@link Transact}. */
  readonly transaction: Transact;
}

/** The factories of {@link KeyspaceServices}. */
export type KeyspaceFactories = {
  readonly data: ServiceFactory<Keyspace, { discovery: Discovery }>;
} & {
  readonly [Name in Exclude<keyof KeyspaceServices, "data">]: ServiceFactory<
    KeyspaceServices[Name],
    { data: Keyspace }
  >;
};

/**
 * Returns the services that make a `composeNode` node a client of the key space. They need
 * discovery, but not groups. On a data node, list them after `dataNode`, so that they can still
 * release their leases when the node closes. For `node.schedule`, add `schedules` after them.
 * @example
 * ```ts
 * import { composeNode, diagnostics, discovery, keyspaceClient, libp2pTransport } from "mosaik/advanced";
 *
 * const client = await composeNode({
 *   network: "shop",
 *   transport: libp2pTransport(),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *     discovery: discovery(),
 *     ...keyspaceClient(),
 *   },
 * });
 * ```
 */
export function keyspaceClient(
  options: {
    /** How long a write waits for the data nodes, in milliseconds, as in `createNode`. Default: 10 seconds. */
    readonly writeTimeoutMs?: number | undefined;
  } = {},
): KeyspaceFactories {
  checkOptions("keyspaceClient()", options, { writeTimeoutMs: true });
  return {
    data: keyspace(options.writeTimeoutMs),
    open: openService(),
    lock: lockService(),
    lead: leadService(),
    transaction: transactionService(),
  };
}
