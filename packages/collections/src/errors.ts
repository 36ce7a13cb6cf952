import { MosaikError } from "@mosaik/primitives";

/** Codes of {@link StoreError}. After a failed write, `data.value` is the value that was to be written. */
export type StoreErrorCode =
  /** There was no leader in time. The change was not and will not be applied. Retryable. */
  | "STORE_NO_QUORUM"
  /**
   * The leader did not confirm the change. It may or may not be applied, at most once. Read the collection before
   * trying again.
   */
  | "STORE_UNKNOWN_OUTCOME"
  /** All members refused the change, for example because of a missing index. `data.reason` has the reason. */
  | "STORE_REJECTED"
  /** A key or value does not match the schema or codec of the collection. `cause` has the reason. */
  | "STORE_VALUE_INVALID"
  /**
   * The schema of this node cannot read a key or value that was written with another one. `data.key` has the
   * key and `cause` the reason. Other items can be read, and other nodes are not affected.
   */
  | "STORE_VALUE_UNREADABLE"
  /** The change is too large for one command of a group. `data.bytes` has its size. */
  | "STORE_CHANGE_TOO_LARGE"
  /** Too many changes or reads are pending on this node. Await them before starting more. Retryable. */
  | "STORE_FULL"
  /** The collection is already open on this node with another storage or as reader instead of writer. */
  | "STORE_OPENED_OTHERWISE"
  /** The `allow` of the collection does not let this node read or write it. Retryable with a ticket. */
  | "STORE_NOT_ALLOWED"
  /** The disk failed and the member has stopped. Pending changes have an unknown outcome. `cause`. */
  | "STORE_STORAGE_FAILED"
  /** A snapshot is damaged. It is not used, and the member stops. */
  | "STORE_SNAPSHOT_CORRUPT"
  /** The member has stopped because of a failed consistency check. `data.reason` has the reason. */
  | "STORE_HALTED"
  /** The other writers would have no majority without this one, so it did not leave. Retryable. */
  | "STORE_LEAVE_REFUSED"
  /** The settings were not changed in time: there is no leader, or a member is away or has an earlier release. */
  | "STORE_NOT_CONFIGURED"
  /** The collection or the service is closed. Pending changes may still be applied. */
  | "STORE_CLOSED"
  /** A job is a dead letter: all its attempts have failed. `data.error` has the last error. */
  | "STORE_JOB_FAILED"
  /** A queue does not have a job with this key: it was removed, or never added. */
  | "STORE_JOB_UNKNOWN"
  /** The run of a job has lost its lease, so the job may run elsewhere. The reason of an aborted signal. */
  | "STORE_LEASE_LOST";

/** A failure of a collection. */
export class StoreError extends MosaikError<StoreErrorCode> {
  override readonly name: string = "StoreError";
}

/** An error that refuses a change. All members refuse it, and the state does not change. */
export class RefusedChange extends Error {
  override readonly name: string = "RefusedChange";
}
