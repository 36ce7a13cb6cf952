import type { GroupMember, GroupSettings } from "@mosaik/groups";
import type { Condition, GroupId, Watch } from "@mosaik/primitives";

/**
 * The durability of a collection. `fsync`: a change is on the disks of a majority before it is acknowledged, and
 * survives a restart of all members. `memory`: **the data is lost when a majority of the writers stops.**
 */
export type Durability = "fsync" | "memory";

/** The result of a write, after the change was committed and applied on this node. */
export interface WriteOutcome<Previous> {
  /** True if the change had an effect, for example because the key existed or the comparison succeeded. */
  readonly applied: boolean;
  /** A copy of the previous value, if there was one. */
  readonly previous: Previous | undefined;
  /**
   * The version of the collection with this change. Versions are equal on all members and increase. Writes that are made at
   * the same time can share one.
   */
  readonly version: number;
}

/** The result of a change of several items. */
export interface BulkOutcome {
  /** Number of changed items. */
  readonly count: number;
  /** As in {@link WriteOutcome}. */
  readonly version: number;
}

/** The status of a collection on this member. */
export interface CollectionStatus {
  readonly state: "running" | "halted" | "closed";
  /** The reason for the state `halted`, or the condition for which a new collection waits. */
  readonly reason: string | undefined;
  /** `reader`, or the role of a writer in the group. */
  readonly role: "reader" | "leader" | "candidate" | "follower";
  /** True if this member is the leader or follows one, and has what was acknowledged before it started. */
  readonly online: boolean;
  readonly members: readonly GroupMember[];
  /** Version of the last change; 0 if there is none. */
  readonly version: number;
  /** Number of items. */
  readonly size: number;
  /**
   * A fingerprint of the content as 16 hexadecimal digits, equal for equal content. It detects accidental
   * differences. **It is not safe against attacks.**
   */
  readonly hash: string;
  /** Number of log positions that are known to be committed and are not applied on this member yet. */
  readonly lag: number;
  readonly durability: Durability;
  /** True if another writer can be stopped now; see `GroupStatus` of `@mosaik/groups`. */
  readonly settled: boolean;
  /**
   * Other instances of this collection on the network (**split brain**): each acknowledges writes that the others
   * do not have. Collections in memory merge by themselves. For durable collections, an operator has to choose one.
   */
  readonly conflicts: readonly string[];
}

/** Options of all methods that wait. */
export interface WaitOptions {
  readonly signal?: AbortSignal;
}

/** Options of all writes. An abort ends the wait, but does not cancel a change that was sent. */
export type WriteOptions = WaitOptions;

/** Conditions of a collection. They reject with `CLOSED` when the collection is closed. */
export interface CollectionConditions {
  /**
   * Met while this member is the leader or follows one, so that writes succeed. The local state then has
   * everything that was acknowledged before this member joined or started. Later changes arrive a moment after
   * their acknowledgement; a strong read waits for them.
   */
  online(options?: WaitOptions): Condition;
  /** Met while another writer can be stopped. Wait for it between the steps of a rolling restart. */
  settled(options?: WaitOptions): Condition;
  offline(options?: WaitOptions): Condition;
  /** Met when this member has applied everything up to a version of any collection in the same group. */
  reaches(version: number, options?: WaitOptions): Condition;
  /** Met when the collection changes after this call. */
  updated(options?: WaitOptions): Condition;
}

/** Options of `watch()`. */
export interface WatchOptions extends WaitOptions {
  /** The version after which to start. Default: the current one. */
  readonly after?: number;
}

/** An event of `watch()`. */
export type CollectionChange<View, Event> =
  | {
      readonly kind: "changed";
      /** The version with these changes. */
      readonly version: number;
      /** Changes that were applied atomically, in order. */
      readonly changes: readonly Event[];
      /** The writer: the first 16 digits of its peer id. */
      readonly by?: string;
    }
  | {
      /** Some changes are missing. Replace your copy by `view`, which contains all of them. */
      readonly kind: "resync";
      readonly version: number;
      readonly view: View;
    };

/** The result of `read()`. */
export interface ReadResult<View> {
  /** An immutable view that later writes do not change. */
  readonly view: View;
  readonly version: number;
  /**
   * Largest possible age of the view in milliseconds; 0 for a strong read. See `Answered` of
   * `@mosaik/groups`.
   */
  readonly staleMs: number;
}

/** Options of `read()`. */
export interface CollectionReadOptions extends WaitOptions {
  /** `strong`: linearizable, contains everything that was acknowledged before the call. Default: `weak`. */
  readonly consistency?: "weak" | "strong";
}

/** The methods that readers and writers of all kinds of collections share. */
export interface Collection<View, Event> extends AsyncDisposable {
  readonly name: string;
  /** The group that replicates the collection. */
  readonly group: GroupId;
  readonly status: Watch<CollectionStatus>;
  readonly when: CollectionConditions;
  /** Version of the last change on this member; 0 if there is none. */
  readonly version: number;
  /** The current value of the property in {@link CollectionStatus}. */
  readonly hash: string;
  /** An immutable view of the current state. Takes constant time. */
  view(): View;
  /**
   * Reads the state. A strong read contains everything that was acknowledged before.
   *
   * @throws `NO_QUORUM`, `OVERLOADED`, `HALTED`, `STORAGE_FAILED` or
   * `CLOSED`; the reason of `signal` if it aborts.
   */
  read(options?: CollectionReadOptions): Promise<ReadResult<View>>;
  /**
   * Iterates over changes: each one once and in order. A `resync` replaces missing changes. It occurs if this
   * member was restored from a snapshot, if `after` is too old, or if the watcher is more than 65,536 changes
   * behind. Ends when the collection is closed or `signal` aborts.
   *
   * @throws `HALTED` or `STORAGE_FAILED` if the member has stopped.
   */
  watch(options?: WatchOptions): AsyncIterable<CollectionChange<View, Event>>;
  /**
   * Changes settings of the group that replicates the collection, for all members at once: its timings,
   * `minVoters`, and `votersMax`, the number of writers that vote. Resolves when the change is committed.
   *
   * @throws `RangeError` where a group cannot work with them; `TIMEOUT`,
   * `HALTED` or `CLOSED`; the reason of `signal` if it aborts.
   */
  configure(
    settings: Partial<GroupSettings>,
    options?: { readonly signal?: AbortSignal },
  ): Promise<void>;
  /**
   * Removes this node from the collection permanently, and closes all handles.
   *
   * @throws `NO_QUORUM` if the other writers would have no majority without it.
   */
  leave(): Promise<void>;
  /**
   * Closes the handle. When the last handle is closed, the member transfers its duties and stops. Idempotent.
   */
  close(): Promise<void>;
}
