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
    meaning: "The request reached no node that could take it, so it was not carried out.",
    hint: "retry later; see which nodes can take it: mosaik data status, or mosaik functions ls",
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
    meaning: "Something that was awaited did not happen in time. It may still happen.",
    hint: "allow more time: --timeout 30s",
  },
  UNKNOWN_OUTCOME: {
    meaning: "A write or a call was sent but not confirmed. It may or may not have been applied.",
    hint: "check whether it took effect before you retry",
  },
  CLOSED: {
    meaning: "The node, service or handle is closed, and the request was not carried out.",
    hint: "stop using it before you close it, or open a new one",
  },
  REJECTED: {
    meaning: "The state machine or the collection refused the change, and its state is unchanged.",
    hint: "read the reason in the message",
  },
  CONFLICT: {
    meaning:
      "A transaction kept conflicting with other writes until its deadline, and nothing was written.",
    hint: "retry later, or let it read fewer of the keys that others change",
  },
  DATA_LOST: {
    meaning:
      "The data nodes hold another key space than the one that this node has used. This is data loss.",
    hint: "bring the former data nodes back, or restore a backup: mosaik data restore FILE",
  },
  HANDLER_FAILED: {
    meaning: "The handler of a function, a query or a diagnostics action threw an error.",
    hint: "read the message, and the log of the node that handled the request",
  },
  JOB_FAILED: {
    meaning: "All attempts of a job have failed. The queue keeps it as a dead letter.",
    hint: "read the error, remove its cause, then send the job back: mosaik queue retry QUEUE JOB",
  },
  STEP_FAILED: {
    meaning: "All attempts of a step of a job have failed.",
    hint: "remove the cause, then let the job continue at that step: mosaik queue retry QUEUE JOB",
  },
  JOB_CANCELLED: {
    meaning: "The job was cancelled, or it was replaced or removed while it was running.",
    hint: "if a cancelled job should run after all, send it back: mosaik queue retry QUEUE JOB",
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
      "A stored value, or the answer to a call that has run, does not match this node's schema.",
    hint: "use the same definition on all nodes, and a new `version` for each change",
  },
  QUOTA_EXCEEDED: {
    meaning:
      "The key space has reached its quota, or a collection its limit, so nothing was written.",
    hint: "find the large collections with mosaik collections ls and delete data, or restart the data nodes with a higher --quota",
  },
  TOO_LARGE: {
    meaning: "A value exceeds a size limit, so it was not sent.",
    hint: "split it into smaller parts, or send a reference to the data",
  },
  NOT_FOUND: {
    meaning: "The thing that was named does not exist in the network, or is not known yet.",
    hint: "run the ls command of its kind to list what exists",
  },
  ALREADY_EXISTS: {
    meaning: "This node already produces, serves, retains or has opened the thing.",
    hint: "use the existing one, or close it first",
  },
  NOT_ALLOWED: {
    meaning: "This node lacks the ticket or the key that the request needs.",
    hint: "give the node the ticket that `allow` asks for",
  },
  WRONG_NETWORK: {
    meaning: "The peer has another network name or another secret.",
    hint: "use the same network name and secret on both nodes",
  },
  VERIFICATION_FAILED: {
    meaning: "A signature, ticket, attestation or ciphertext did not pass its check.",
    hint: "do not trust it; read the message, and obtain a valid one",
  },
  INCOMPATIBLE: {
    meaning: "The version of the peer or of the JavaScript runtime does not work with this one.",
    hint: "run the same major version of mosaik on both sides",
  },
  UNSUPPORTED: {
    meaning:
      "The node that was asked runs without the service, or is a witness that keeps no state.",
    hint: "ask another node, or add the service to that node",
  },
  INVALID_CONFIG: {
    meaning: "An address, an invite, a key or another setting is missing or malformed.",
    hint: "mosaik config show --sources",
  },
  LISTEN_FAILED: {
    meaning:
      "Cannot listen on an address: the port is in use, or this machine does not have the address.",
    hint: "choose another port, or 0 for any free one: --listen 127.0.0.1:0",
  },
  STORAGE_LOCKED: {
    meaning:
      "A folder, a database or a stored identity is in use by this or another process or tab.",
    hint: "use a separate folder or name for each process",
  },
  STORAGE_FAILED: {
    meaning:
      "The storage cannot be read or written. Pending writes may or may not have been applied.",
    hint: "read the message; free some space or replace the disk, then restart the node",
  },
  CORRUPT_DATA: {
    meaning: "A snapshot is damaged or belongs to something else, and was not used.",
    hint: "create a new one: mosaik groups snapshot GROUP --out FILE",
  },
  HALTED: {
    meaning:
      "A member stopped after a failed consistency check. Pending writes may or may not have been applied.",
    hint: "keep its files and report its log",
  },
  USAGE: {
    meaning: "An argument is unknown, missing, ambiguous or not valid, or two exclude each other.",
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
    meaning: "An unexpected error: a bug in mosaik or a problem of this machine.",
    hint: "if it persists, report it with the output of 'mosaik debug bundle'",
  },
};

/** Advice that is more precise than the hint of the code, by the `detail` of the error. */
const hintsByDetail: Readonly<Partial<Record<ErrorDetail, string>>> = {
  unreachable: "check that a node is running there; 'mosaik node --listen …' starts one",
  "no-address": "list the peers: mosaik peers ls",
  "handshake-timeout": "retry; if it persists, check the load of that machine",
  "connection-lost": "retry: the node may have been restarted",
  "limited-relay":
    "wait for a direct connection, or run a relay without bytesMax and durationMaxMs",
  "no-capacity": "retry later, or raise the limits of the node",
  settings: "start and upgrade the members that the message names, then retry",
  "async-schema": "use a synchronous schema",
  malformed: "use the same codec on both sides",
  unencodable: "use another codec, or send plain data",
  "too-deep": "use a flatter structure",
  "forbidden-key": "use another key",
  "not-admitted": "use a ticket for this node's key: --ticket-file and --key-file",
  "diagnostics-key": "add --read-key-file or --authority-key",
  "diagnostics-grant": "add --authority-key, or --key-file and a --ticket-file with that grant",
  "zone-key": "join the zone first; keys that no member has any more are lost",
  "different-network": "check --network: the names must match exactly",
  "wrong-secret": "use the secret of the network: --secret-file",
  revocation: "use the key whose peer id is among the `authorities` of the nodes",
  expired: "fetch the collateral again, and check the clock of this machine",
  revoked: "do not trust the machine; ask its provider",
  outdated: "have the provider update the machine, or accept its state with `statuses`",
  "other-measurements": "compare the measurements in the message with those of your image",
  "other-peer": "make the evidence for the id of the node that shows it",
  runtime: "install Node 22.18, 24.11, 26 or newer",
  protocol: "add the service to that node; inspection needs the diagnostics service",
  section: "run the same version of mosaik on both sides",
  collection:
    "use the definition that created the collection; mosaik collections ls shows its kind and codec",
  witness: "query another member",
  address: "use an address such as 192.0.2.1:4180 or /ip4/192.0.2.1/tcp/4180",
  invite: "copy the whole line, from 'mosaik:' to its end, and use the network that it is for",
  "group-key":
    "copy the whole line, from 'mosaik-key:' to its end; 'mosaik keygen --group' generates one",
  foreign: "give each node a folder of its own",
  identity: "give each node a folder of its own, and restore a damaged node.key from a backup",
  unusable:
    "read the message: it names the path and the reason; choose a folder on a local disk that this user can write",
  removed:
    "save groups without other members: mosaik groups snapshot GROUP --out FILE; then restart the node",
};

/** The explanations of all error codes. The types ensure that none is missing. */
export const errorPages: ReadonlyMap<string, ErrorPage> = new Map(Object.entries(pages));

/** The most precise advice for an error. */
export function hintFor({ code, detail }: Pick<MosaikError, "code" | "detail">): string {
  return (detail && hintsByDetail[detail]) ?? pages[code].hint;
}
