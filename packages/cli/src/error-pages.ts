import type { ErrorCode, ErrorDetail, MosaikError } from "@mosaik/primitives";

/** The explanation of an error code. */
export interface ErrorPage {
  /** What happened. */
  readonly meaning: string;
  /** What to do, without a full stop. */
  readonly hint: string;
}

const pages: Readonly<Record<ErrorCode, ErrorPage>> = {
  UNAVAILABLE: {
    meaning: "The request did not reach a node that could handle it, so it had no effect.",
    hint: "retry later; see which nodes can handle it: mosaik data status, or mosaik functions ls",
  },
  NO_QUORUM: {
    meaning:
      "A majority of the data nodes, or of a group's voters, is not available, so nothing was changed.",
    hint: "see which are missing: mosaik data status, or mosaik groups status GROUP",
  },
  OVERLOADED: {
    meaning: "Too many requests or connections are pending, so this request was not accepted.",
    hint: "await the pending requests before you send more, or retry later",
  },
  TIMEOUT: {
    meaning: "The operation did not finish in time. It may still finish later.",
    hint: "allow more time: --timeout DURATION",
  },
  UNKNOWN_OUTCOME: {
    meaning: "A write or a call was sent but not confirmed. It may or may not have been applied.",
    hint: "check whether it took effect before you retry",
  },
  CLOSED: {
    meaning: "The node, service or handle is closed, so the request had no effect.",
    hint: "finish using it before you close it, or open it again",
  },
  ABORTED: {
    meaning: "A signal aborted sendMany() after it had sent a first part of its items.",
    hint: "send only the remaining items again; data.sent counts those that were sent",
  },
  REJECTED: {
    meaning: "The state machine or the collection refused the change, and its state is unchanged.",
    hint: "read the reason in the message",
  },
  CONFLICT: {
    meaning:
      "A transaction kept conflicting with other writes until its deadline, and nothing was written.",
    hint: "retry later, or read fewer frequently changing keys in the transaction",
  },
  DATA_LOST: {
    meaning:
      "The data nodes no longer hold the space that this node used before. This is data loss.",
    hint: "bring the previous data nodes back, or restore a backup: mosaik data restore FILE",
  },
  EVENTS_MISSED: {
    meaning: "The retention of an event log has removed events before they were read or handled.",
    hint: "go on from the oldest event that is left, or raise retain in the definition of the log",
  },
  HANDLER_FAILED: {
    meaning:
      "The handler of a function, a command, a query or a diagnostics action threw an error.",
    hint: "read the message, and the log of the node that handled the request",
  },
  JOB_FAILED: {
    meaning: "All attempts of a job have failed. The queue keeps it as a dead letter.",
    hint: "read the error, fix its cause, then retry the job: mosaik queues retry QUEUE JOB",
  },
  STEP_FAILED: {
    meaning: "A workflow step has failed on all of its attempts.",
    hint: "fix the cause, then resume the workflow at that step: mosaik queues retry QUEUE JOB",
  },
  JOB_CANCELLED: {
    meaning: "The job was cancelled, or it was replaced or removed while it was running.",
    hint: "if a cancelled job should run after all, retry it: mosaik queues retry QUEUE JOB",
  },
  LEASE_LOST: {
    meaning: "This node lost its leadership, lock or job, and another node may have taken over.",
    hint: "stop the work when its signal aborts; do not block the event loop for longer than the lease",
  },
  INVALID_VALUE: {
    meaning: "A value does not match its schema or its codec, so it was not sent.",
    hint: "compare the value with the schema",
  },
  UNREADABLE_VALUE: {
    meaning:
      "A stored value or a result does not match this node's schema, or a job's result was not stored.",
    hint: "use the same definition on all nodes, a new `version` for each change, and no rule that depends on the time",
  },
  QUOTA_EXCEEDED: {
    meaning:
      "A space or a ticket has reached its quota, or a collection its limit, so nothing was written.",
    hint: "delete data from the large collections (see mosaik collections ls), or run mosaik doctor, which says whether to start a data node or to raise --quota",
  },
  TOO_LARGE: {
    meaning: "A value exceeds a size limit, so it was not sent.",
    hint: "split it into smaller parts, or send a reference to the data",
  },
  NOT_FOUND: {
    meaning:
      "Nothing with this name exists in the network, or this node has not learned of it yet.",
    hint: "list what exists with an ls command, such as mosaik queues ls",
  },
  ALREADY_EXISTS: {
    meaning:
      "Something with this name or id already exists, such as a stream that this node produces or a function that it serves.",
    hint: "use the existing handle, or close it first",
  },
  NOT_ALLOWED: {
    meaning: "This node lacks the ticket or the key that the request needs.",
    hint: "give the node the ticket that `allow` asks for",
  },
  WRONG_NETWORK: {
    meaning: "The peer, folder or outbox table has another network name or secret.",
    hint: "use the same network name and secret on all nodes, and at every start",
  },
  VERIFICATION_FAILED: {
    meaning: "A signature, ticket or attestation failed verification.",
    hint: "do not trust it; the message says which check failed",
  },
  INCOMPATIBLE: {
    meaning:
      "The peer's version, or the JavaScript runtime, is incompatible with this version of mosaik, or a state machine cannot continue the state of its group, or lacks a command or query until its rollout is complete.",
    hint: "read the message, and upgrade the side that is behind; for the release of each node, run mosaik peers ls",
  },
  UNSUPPORTED: {
    meaning: "The node does not run the requested service.",
    hint: "ask another node, or add the service to that node",
  },
  INVALID_CONFIG: {
    meaning: "An address, an invite, a key or another setting is missing or malformed.",
    hint: "mosaik config show --sources",
  },
  LISTEN_FAILED: {
    meaning:
      "Cannot listen on an address: the port is in use, or this machine does not have the address.",
    hint: "choose another port in the option that has this address, or 0 for any free port",
  },
  STORAGE_LOCKED: {
    meaning:
      "A folder, a database or a stored identity is already in use, in this or another process or browser tab.",
    hint: "use a separate folder or name for each process",
  },
  STORAGE_FAILED: {
    meaning:
      "The storage cannot be read or written. Pending writes may or may not have been applied.",
    hint: "read the message; free some space or replace the disk, then restart the node",
  },
  CORRUPT_DATA: {
    meaning: "A snapshot is damaged or belongs to something else, and was not used.",
    hint: "create a new backup: mosaik groups backup GROUP FILE",
  },
  HALTED: {
    meaning:
      "A member stopped after a failed consistency check, or before a log entry that ends its process. Pending writes may or may not have been applied.",
    hint: "keep its files and report its log",
  },
  USAGE: {
    meaning: "An argument is unknown, missing, ambiguous or invalid, or two arguments conflict.",
    hint: "run the command with --help",
  },
  FILE_ERROR: {
    meaning: "A file that the command needs cannot be read or written.",
    hint: "check the path and its permissions",
  },
  UNHEALTHY: {
    meaning: "A check found a problem.",
    hint: "see the output above",
  },
  INTERNAL: {
    meaning:
      "An unexpected error occurred. It is either a bug in mosaik or a problem with this machine.",
    hint: "if it persists, report it with the output of mosaik debug bundle",
  },
};

/** Advice that is more precise than the hint of the code, by the `detail` of the error. */
const hintsByDetail: Readonly<Partial<Record<ErrorDetail, string>>> = {
  unreachable:
    "check that a node is running there, or start one: mosaik node --network NAME --listen ADDRESS",
  "no-address": "list the peers: mosaik peers ls",
  "handshake-timeout": "retry; if it persists, check the load of that machine",
  "connection-lost": "retry: the node may have been restarted",
  "limited-relay":
    "wait for a direct connection, or run a relay without maxBytes and maxDurationMs",
  "no-capacity": "retry later, or raise the limits of the node",
  settings: "start and upgrade the members that the message names, then retry",
  "async-schema": "use a synchronous schema",
  "converting-schema": "convert the value outside the schema",
  malformed: "use the same codec on both sides",
  unencodable: "use another codec, or send plain data",
  "too-deep": "use a flatter structure",
  "forbidden-key": "use another key",
  "not-admitted":
    "pass your own key and its ticket with --key-file and --ticket-file, or use --authority-key; never use the key of a running node (only node, relay and gateway read MOSAIK_KEY_FILE)",
  "diagnostics-key":
    "add --read-key-file or --authority-key, or run the command as the node's user on its machine",
  "diagnostics-grant":
    "add --authority-key, or --key-file and a --ticket-file with that grant; if the nodes have no authority, first restart them with --authority; if they have no key at all, their own user can change the store from their machine",
  "different-network": "check --network: the names must match exactly",
  "wrong-secret": "use the secret of the network: --secret-file",
  revocation: "use the key whose peer id is among the `authorities` of the nodes",
  expired: "fetch the collateral again, and check the clock of this machine",
  revoked: "do not trust the machine; ask its provider",
  outdated: "have the provider update the machine, or accept its state with `statuses`",
  "other-measurements": "compare the measurements in the message with those of your image",
  "other-peer": "create the evidence for the peer id of the node that presents it",
  runtime: "install Node 22.18, 24.11, 26 or newer",
  protocol: "add the service to that node; inspection needs the diagnostics service",
  section: "run the same version of mosaik on both sides",
  collection:
    "choose another name, or use the definition that created the collection; for its kind and codec, run mosaik collections ls",
  address: "use an address such as 192.0.2.1:4180 or /ip4/192.0.2.1/tcp/4180",
  invite: "copy the whole line, from 'mosaik:' to its end, and use the network that it is for",
  "group-key":
    "copy the whole line, from 'mosaik-key:' to its end, or generate one: mosaik keygen --group",
  foreign: "give each node its own folder",
  identity: "give each node its own folder, and restore a damaged node.key from a backup",
  unusable:
    "read the message: it names the path and the reason; choose a folder on a local disk that this user can write",
  removed:
    "back up any group that has no other members: mosaik groups backup GROUP FILE; then restart the node",
};

/** The explanations of all error codes. The types ensure that none is missing. */
export const errorPages: ReadonlyMap<string, ErrorPage> = new Map(Object.entries(pages));

/** The most precise advice for an error. */
export function hintFor(
  error: Pick<MosaikError, "code" | "detail"> & { readonly hint?: string | undefined },
): string {
  const { code, detail, hint } = error;
  return hint ?? (detail && hintsByDetail[detail]) ?? pages[code].hint;
}
