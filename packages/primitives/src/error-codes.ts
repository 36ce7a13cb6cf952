/**
 * Every code that a {@link MosaikError} can have. There is one code for each thing that a caller
 * can do about a failure, and a code means the same in every package.
 */
export type ErrorCode =
  /**
   * The request reached no node that could take it, so it was not carried out: the peer cannot be
   * dialled, or no node serves the function. Retry later.
   */
  | "UNAVAILABLE"
  /**
   * A majority of the group's voters is not available, so nothing was changed. Retry later; if it
   * lasts, start the missing members.
   */
  | "NO_QUORUM"
  /**
   * Too many requests or connections are pending, so this request was not accepted. Await those
   * that are pending, then retry.
   */
  | "OVERLOADED"
  /**
   * Something that was awaited did not happen in time, such as a change of a group's settings. It
   * may still happen, unless `retryable` is true. Wait again, or allow more time.
   */
  | "TIMEOUT"
  /**
   * A write or a call was sent but not confirmed. **It may or may not have been applied**, at most
   * once. Read the state before you retry, or retry only what is idempotent.
   */
  | "UNKNOWN_OUTCOME"
  /**
   * The node, service or handle is closed, and the request was not carried out. Stop using it, or
   * open a new one. If a list was sent in part, `data.sent` counts those items.
   */
  | "CLOSED"
  /**
   * A signal aborted `sendMany()` after it had sent the first `data.sent` items. The signal's reason is the `cause`.
   * Send only the remaining items again.
   */
  | "ABORTED"
  /**
   * The state machine or the collection refused the change, and its state is unchanged. Read
   * `data.reason`, and change the request.
   */
  | "REJECTED"
  /**
   * A transaction kept conflicting with other writes until its deadline, and nothing was written.
   * Retry later, or let it read fewer of the keys that others change.
   */
  | "CONFLICT"
  /**
   * The data nodes now hold another key space than the one that this node has used, as after all
   * of them lost their memory or their folders. **This is data loss.** Restore a backup, or accept
   * the new key space with `node.data.acceptDataLoss()` or by restarting this process.
   */
  | "DATA_LOST"
  /**
   * The retention of an event log has removed events before they were read or handled. They have the offsets from
   * `data.from` up to `data.to`, which is excluded. Go on from `data.to` if you can do without them, or keep events longer.
   */
  | "EVENTS_MISSED"
  /**
   * The code that handled the request threw an error: the handler of a function, a command or a query of a
   * state machine, or a diagnostics action. Read `cause`, or the log of the node that ran it.
   * A command may have changed the state.
   * A function also fails with it if its answer is too large or invalid: see `data.reason`.
   */
  | "HANDLER_FAILED"
  /**
   * All attempts of a job have failed, and it is a dead letter now. Fix the cause in `data.error`,
   * then retry the job.
   */
  | "JOB_FAILED"
  /**
   * A step of a job has used up its attempts, or has thrown a `PermanentError`. `data.step` names it, and `cause`
   * is a copy of its last error. Catch it in the handler to go another way; otherwise the job becomes a dead letter.
   */
  | "STEP_FAILED"
  /**
   * The job was cancelled, so it has no result. It is also the reason of a run's aborted signal after
   * its job was cancelled, replaced or removed. Stop the work; retry the job if it should run after all.
   */
  | "JOB_CANCELLED"
  /**
   * This node no longer holds the leadership or the job that it was working under, and another node
   * may have taken over. It is the reason of an aborted signal. Stop the work at once.
   */
  | "LEASE_LOST"
  /**
   * A value does not match its schema or its codec, so it was not sent. Correct the value; the
   * message and `cause` say what is wrong with it.
   */
  | "INVALID_VALUE"
  /**
   * A stored value or an answer does not match the schema or the codec of this node. If it is the
   * answer to a call, **the call has run**. Use the same definition on all nodes, and no rule that
   * depends on the time.
   */
  | "UNREADABLE_VALUE"
  /** A value exceeds a size limit, so it was not sent. Split it, or send a reference to it. */
  | "TOO_LARGE"
  /**
   * The write would have grown the data beyond the quota of the key space or of a ticket, or a
   * collection beyond its limit, so nothing was written. Delete data, or raise the quota or the limit.
   */
  | "QUOTA_EXCEEDED"
  /** The thing that was named does not exist, or no longer does. Check the name or the id. */
  | "NOT_FOUND"
  /**
   * This node already produces, serves or has opened the thing. Use the existing one, or
   * close it first.
   */
  | "ALREADY_EXISTS"
  /** This node lacks the ticket or the key that the request needs. Obtain it, then try again. */
  | "NOT_ALLOWED"
  /** The peer has another network name or another secret, or the folder or outbox table belongs to another network. Correct the options. */
  | "WRONG_NETWORK"
  /**
   * A signature, ticket or attestation did not pass its check. Do not trust it, and
   * obtain a valid one.
   */
  | "VERIFICATION_FAILED"
  /**
   * The version of the peer or of the JavaScript runtime does not work with this one, or stored data has a
   * format that this release does not know. Upgrade the older side. With the detail `collection`, a
   * collection is stored with another kind or codec: use the definition that created it. With `machine`, a
   * state machine cannot continue the state of its group: check `version`, `previous` and the codecs. With `rollout`,
   * the version in force lacks a command or query: try again when all members have the new release.
   */
  | "INCOMPATIBLE"
  /**
   * The node that was asked does not offer this: it runs without the service. Ask another node, or
   * add the service.
   */
  | "UNSUPPORTED"
  /** An address, an invite, a key or another setting is missing or malformed. Correct it. */
  | "INVALID_CONFIG"
  /**
   * The node cannot listen on an address: the port is in use, or this machine has no such
   * interface. Choose another address.
   */
  | "LISTEN_FAILED"
  /**
   * A folder, a database or a stored identity is in use by this or another process or tab. Close it
   * there, or give each node its own.
   */
  | "STORAGE_LOCKED"
  /**
   * The disk or the database cannot be read or written. **Writes that were pending may or may not
   * have been applied.** Repair the storage; the message says what is wrong with it.
   */
  | "STORAGE_FAILED"
  /** A snapshot is damaged or belongs to something else, and was not used. Use another copy. */
  | "CORRUPT_DATA"
  /**
   * A member of a group has stopped to protect the data, because a consistency check failed.
   * **Writes that were pending may or may not have been applied.** Keep its files and read its log.
   */
  | "HALTED"
  /** Command line only: an argument is unknown, missing or ambiguous. Correct the command. */
  | "USAGE"
  /** Command line only: a file cannot be read or written. Check its path and permissions. */
  | "FILE_ERROR"
  /** Command line only: a health check found a problem. Read the findings that it printed. */
  | "UNHEALTHY"
  /** Command line and inspector only: an unexpected failure of mosaik or of the machine. Report it. */
  | "INTERNAL";

/**
 * The values of `error.detail` for the codes that have details. The remedy is the same for all
 * details of a code. They exist so that tools can give precise advice without parsing the message.
 */
interface Details {
  UNAVAILABLE:
    | "unreachable"
    | "no-address"
    | "handshake-timeout"
    | "connection-lost"
    | "limited-relay"
    | "moving";
  REJECTED: "across-spaces";
  OVERLOADED: "no-capacity";
  TIMEOUT: "settings" | "no-effect";
  INVALID_VALUE:
    | "schema"
    | "async-schema"
    | "converting-schema"
    | "malformed"
    | "unencodable"
    | "too-deep"
    | "forbidden-key";
  QUOTA_EXCEEDED: "key-space" | "collection-limit" | "ticket";
  NOT_ALLOWED: "not-admitted" | "grant" | "diagnostics-key" | "diagnostics-grant";
  WRONG_NETWORK: "different-network" | "wrong-secret";
  VERIFICATION_FAILED:
    | "revocation"
    | "expired"
    | "revoked"
    | "outdated"
    | "other-measurements"
    | "other-peer";
  INCOMPATIBLE: "peer-version" | "runtime" | "format" | "collection" | "machine" | "rollout";
  UNSUPPORTED: "protocol" | "section";
  INVALID_CONFIG: "address" | "invite" | "group-key";
  STORAGE_FAILED:
    | "full"
    | "io"
    | "corrupt"
    | "foreign"
    | "closed"
    | "unusable"
    | "removed"
    | "identity";
}

type DetailsByCode = Details & Record<Exclude<ErrorCode, keyof Details>, never>;

/** The values that `detail` can have in an error with the given code. No value belongs to two codes. */
export type ErrorDetail<Code extends ErrorCode = ErrorCode> = DetailsByCode[Code];

/** The codes that say that a call had no effect, and may succeed later. */
const retryableCodes: ReadonlySet<ErrorCode> = new Set([
  "UNAVAILABLE",
  "NO_QUORUM",
  "OVERLOADED",
  "CONFLICT",
]);

/** Whether a call that has failed in this way may succeed later, and repeating it cannot apply it twice. */
export function isRetryable(code: ErrorCode, detail: ErrorDetail | undefined): boolean {
  // A timeout is also the reason of signals, such as that of a job, and so ends calls that are already under way.
  return retryableCodes.has(code) || detail === "no-effect";
}
