import type { Discovery } from "@mosaik/discovery";
import type { ServiceFactory } from "@mosaik/transport";
import { type Elections, electService } from "./coordination/elect.ts";
import { type Locks, lockService } from "./coordination/lock.ts";
import { type Schedules, scheduleService } from "./coordination/schedule.ts";
import { type Keyspace, keyspace } from "./keyspace.ts";
import { type Open, openService } from "./open.ts";
import { type Transact, transactionService } from "./transaction/transaction.ts";

/** What a client of the key space adds to a node. */
export interface KeyspaceServices {
  /** The shared data as a whole: list and drop collections. */
  readonly data: Keyspace;
  /** Opens a collection or a queue. */
  readonly open: Open;
  /** Takes a distributed lock. */
  readonly lock: Locks;
  /** Runs a function on one node at a time. */
  readonly elect: Elections;
  /** Runs a function on one node at each time of a cron expression. */
  readonly schedule: Schedules;
  /** Runs a serializable transaction over any collections and queues. */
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
 * The services that make a node of `composeNode` a client of the key space. They need discovery, and no groups. On a
 * data node, list them after `dataNode`, so that they can still release their leases when the node closes.
 *
 * @example
 * ```ts
 * import { discovery } from "@mosaik/discovery";
 * import { keyspaceClient } from "@mosaik/keyspace";
 *
 * const services = { discovery: discovery(), ...keyspaceClient() };
 * console.log("open" in services); // true
 * ```
 */
export function keyspaceClient(): KeyspaceFactories {
  return {
    data: keyspace(),
    open: openService(),
    lock: lockService(),
    elect: electService(),
    schedule: scheduleService(),
    transaction: transactionService(),
  };
}
