import type { StoreErrorCode } from "@mosaik/collections";
import type { DiscoveryErrorCode } from "@mosaik/discovery";
import type { AttestationErrorCode } from "@mosaik/discovery/tickets";
import type { FunctionErrorCode } from "@mosaik/functions";
import type { GroupErrorCode } from "@mosaik/groups";
import type {
  CodecErrorCode,
  ConditionErrorCode,
  SchemaErrorCode,
  SignedErrorCode,
} from "@mosaik/primitives";
import type { HistoryErrorCode } from "@mosaik/store";
import type { StreamErrorCode } from "@mosaik/streams";
import type { TransportErrorCode } from "@mosaik/transport";
import type { ZoneErrorCode } from "@mosaik/zones";
import type { CliErrorCode } from "./errors.ts";

/** The explanation of an error code. */
export interface ErrorPage {
  /** Meaning of the code. */
  readonly meaning: string;
  /** Advice, without a full stop. */
  readonly hint: string;
}

type KnownCode =
  | AttestationErrorCode
  | CliErrorCode
  | CodecErrorCode
  | ConditionErrorCode
  | DiscoveryErrorCode
  | FunctionErrorCode
  | GroupErrorCode
  | HistoryErrorCode
  | SchemaErrorCode
  | SignedErrorCode
  | StoreErrorCode
  | StreamErrorCode
  | TransportErrorCode
  | ZoneErrorCode
  | "GROUP_STORAGE_FAILED"
  | `STORAGE_${"IDENTITY" | "LOCKED" | "REMOVED" | "UNUSABLE"}`;

const halted: ErrorPage = {
  meaning:
    "The member has stopped: an invariant was violated, or its state differs from that of the others.",
  hint: "keep its files and report its log",
};

const pages: Readonly<Record<KnownCode, ErrorPage>> = {
  NETWORK_CLOSED: {
    meaning: "The node was closed while it was still in use.",
    hint: "stop using a node before you close it",
  },
  NETWORK_SERVICE_MISSING: {
    meaning: "A service of the node depends on another one that is missing.",
    hint: "add the missing service to `services` of createNode",
  },
  NETWORK_SERVICE_CYCLE: {
    meaning: "Services depend on each other in a cycle, so none can start first.",
    hint: "remove one of the dependencies",
  },
  NETWORK_NAME_RESERVED: {
    meaning: "A service has a name that is reserved for the node itself.",
    hint: "give the service another name",
  },
  NETWORK_SERVICE_FAILED: {
    meaning: "A service failed to start. The cause has the reason.",
    hint: "read the cause: run again with --verbose",
  },
  NETWORK_OLD_RUNTIME: {
    meaning: "The version of Node is too old to run a node.",
    hint: "install Node 22.18, 24.11, 26 or newer",
  },
  NETWORK_LISTEN_FAILED: {
    meaning:
      "Cannot listen on an address: the port is in use, or this machine does not have the address.",
    hint: "choose another port, or 0 for any free one: --listen 127.0.0.1:0",
  },
  NETWORK_BAD_ADDRESS: {
    meaning: "An address is not valid: expected host:port, a ws:// URL, a multiaddr or an invite.",
    hint: "use an address such as 192.0.2.1:4180 or /ip4/192.0.2.1/tcp/4180",
  },
  NETWORK_BAD_INVITE: {
    meaning: "An invite is incomplete, not valid, or for another network.",
    hint: "copy the whole line, from 'mosaik:' to its end, and use the network that it is for",
  },
  NETWORK_UNREACHABLE: {
    meaning:
      "No address of the peer answered. The message lists the addresses that were tried and why each failed.",
    hint: "check that a node is running there; 'mosaik node --listen …' starts one",
  },
  NETWORK_UNKNOWN_PEER: {
    meaning: "No address of the peer is known: it is not in the catalog, or does not listen.",
    hint: "list the peers: mosaik peers ls",
  },
  NETWORK_DIFFERENT: {
    meaning: "The node that answered belongs to another network.",
    hint: "check --network: the names must match exactly",
  },
  NETWORK_WRONG_SECRET: {
    meaning: "This node and the peer have different network secrets.",
    hint: "use the secret of the network: --secret-file",
  },
  NETWORK_NOT_ADMITTED: {
    meaning: "The peer does not admit this node: it has no valid ticket, or was shut out.",
    hint: "use a ticket for this node's key: --ticket-file and --key-file",
  },
  NETWORK_BAD_REVOCATION: {
    meaning: "A revocation is for another network, or not signed by an authority of the node.",
    hint: "use the key whose peer id is among the `authorities` of the nodes",
  },
  NETWORK_HANDSHAKE_TIMEOUT: {
    meaning: "The peer did not complete the handshake in time.",
    hint: "retry; if it persists, check the load of that machine",
  },
  NETWORK_INCOMPATIBLE: {
    meaning: "The peer uses another version of the control protocol.",
    hint: "run the same major version of mosaik on both sides",
  },
  NETWORK_NO_CAPACITY: {
    meaning: "This node or the peer has reached its limit of connections or channels.",
    hint: "retry later, or raise the limits of the node",
  },
  CHANNEL_UNSUPPORTED_PROTOCOL: {
    meaning: "The peer does not support the protocol: it runs without that service.",
    hint: "add the service to that node; inspection needs the diagnostics service",
  },
  IDENTITY_TAKEN: {
    meaning: "Another tab of the same origin uses this identity.",
    hint: "close the other tab, or use a new identity in this one",
  },
  IDENTITY_UNAVAILABLE: {
    meaning: "The page is not allowed to store an identity.",
    hint: "serve the page over https or from localhost, and allow it to store data",
  },
  CHANNEL_CLOSED: {
    meaning: "The connection closed before the answer arrived.",
    hint: "retry: the node may have been restarted",
  },
  CHANNEL_LIMITED: {
    meaning: "The connection runs through a relay with limits, which this protocol may not use.",
    hint: "wait for a direct connection, or run a relay without bytesMax and durationMaxMs",
  },
  CHANNEL_FRAME_TOO_LARGE: {
    meaning: "A message is larger than its protocol allows.",
    hint: "send less data at a time",
  },
  DIAGNOSTICS_REFUSED: {
    meaning: "The node requires its read key for inspection, or its write key for actions.",
    hint: "add the key: --read-key-file or --write-key-file",
  },
  DIAGNOSTICS_UNKNOWN: {
    meaning: "The node has no such section or action, or another version of it.",
    hint: "run the same version of mosaik on both sides",
  },
  DIAGNOSTICS_MALFORMED: {
    meaning: "A request or an answer does not have the expected format.",
    hint: "run the same version of mosaik on both sides",
  },
  DIAGNOSTICS_FAILED: {
    meaning: "The node failed to carry out the request.",
    hint: "read the message and the log of that node",
  },
  DIAGNOSTICS_TOO_LARGE: {
    meaning: "The answer does not fit into one message.",
    hint: "request less at a time",
  },
  DIAGNOSTICS_BUSY: {
    meaning: "The node is handling too many requests.",
    hint: "retry in a second",
  },
  DISCOVERY_BAD_TAG: {
    meaning: "A tag is empty, longer than 128 bytes, not in NFC, or has unprintable characters.",
    hint: "use letters, digits and punctuation",
  },
  DISCOVERY_ENTRY_TOO_LARGE: {
    meaning: "A node announces more than a catalog entry can hold.",
    hint: "use fewer tags, addresses or tickets on one node",
  },
  DISCOVERY_ENTRY_MALFORMED: {
    meaning: "A peer sent an entry that does not decode.",
    hint: "check which version of mosaik that peer runs",
  },
  DISCOVERY_ENTRY_FORGED: {
    meaning: "The signature of an entry is not valid: it was altered, or another peer signed it.",
    hint: "find the peer that sends it: it is broken or hostile",
  },
  DISCOVERY_ENTRY_FOREIGN: {
    meaning: "An entry belongs to another network.",
    hint: "find the node that is in both networks",
  },
  DISCOVERY_ENTRY_FUTURE: {
    meaning: "An entry was signed too far in the future: clocks differ.",
    hint: "synchronise the clocks: run NTP on every machine",
  },
  DISCOVERY_ENTRY_EXPIRED: {
    meaning: "An entry has outlived its lifetime.",
    hint: "synchronise the clocks: run NTP on every machine",
  },
  DISCOVERY_ENTRY_STALE: {
    meaning: "A newer entry of the peer is known, or it has left.",
    hint: "nothing to do: outdated entries are normal",
  },
  DISCOVERY_CATALOG_FULL: {
    meaning: "The catalog has reached its limit of peers.",
    hint: "raise catalogPeersMax in tuning.discovery",
  },
  DISCOVERY_SYNC_FAILED: {
    meaning: "Synchronising the catalog with a peer failed.",
    hint: "try again",
  },
  ATTESTATION_INVALID: {
    meaning:
      "The evidence of a peer about what it runs is not genuine or damaged, or what its vendor published is.",
    hint: "read the message; make the evidence again, and fetch the collateral again",
  },
  ATTESTATION_COLLATERAL_EXPIRED: {
    meaning: "What the vendor published about its machines is not valid at this time.",
    hint: "fetch the collateral again, and check the clock of this machine",
  },
  ATTESTATION_REVOKED: {
    meaning:
      "The vendor has revoked a certificate of the machine: its keys may be known to others.",
    hint: "do not trust the machine; ask its provider",
  },
  ATTESTATION_PLATFORM_OUTDATED: {
    meaning: "The machine lacks updates of its processor or firmware.",
    hint: "have its provider update it, or accept its state with `statuses`",
  },
  ATTESTATION_OTHER_MEASUREMENTS: {
    meaning: "The machine runs something else than expected.",
    hint: "compare the measurements in the message with those of your image",
  },
  ATTESTATION_OTHER_PEER: {
    meaning: "A peer shows evidence that was made for another one.",
    hint: "make the evidence for the id of the node that shows it",
  },
  ZONE_NO_KEY: {
    meaning:
      "Something is encrypted with a key of a zone that this node does not have: it was not a member at the time.",
    hint: "join the zone first; keys that no member has any more are lost",
  },
  ZONE_NOT_GENUINE: {
    meaning: "Encrypted bytes of a zone were changed, or belong to something else.",
    hint: "decrypt with the purpose that they were encrypted for",
  },
  STREAM_EXISTS: {
    meaning: "The node already produces the stream.",
    hint: "use the existing producer",
  },
  STREAM_CLOSED: {
    meaning: "The producer or consumer is closed.",
    hint: "create a new one",
  },
  STREAM_FULL: {
    meaning: "Too many sends are pending.",
    hint: "await each send(), or use trySend()",
  },
  STREAM_ITEM_INVALID: {
    meaning: "An item does not match the schema or codec of the stream.",
    hint: "compare the item with the schema; the cause has details",
  },
  STREAM_ITEM_TOO_LARGE: {
    meaning: "An item is larger than the limit.",
    hint: "split it, or send a reference to the data",
  },
  FUNCTION_UNAVAILABLE: {
    meaning: "No node took the call, so it did not run.",
    hint: "see which nodes serve the function: mosaik functions ls",
  },
  FUNCTION_UNKNOWN_OUTCOME: {
    meaning: "A node got the call and did not answer in time. The call may or may not have run.",
    hint: "check whether it took effect before you call again, or declare the function `idempotent`",
  },
  FUNCTION_FAILED: {
    meaning: "The handler of the function threw an error that the function does not declare.",
    hint: "read the log of the node that the message names",
  },
  FUNCTION_INPUT_INVALID: {
    meaning: "The input does not match the schema or codec of the function. The call was not made.",
    hint: "compare the input with the schema; the cause has details",
  },
  FUNCTION_OUTPUT_INVALID: {
    meaning: "The call ran, but its answer does not match the schema or codec of the caller.",
    hint: "use the same definition on both nodes, and a new `version` for each change",
  },
  FUNCTION_TOO_LARGE: {
    meaning: "An input or output is larger than the limit.",
    hint: "split it, or send a reference to the data",
  },
  FUNCTION_FULL: {
    meaning: "Too many calls are pending on the node.",
    hint: "await some of them before you call more",
  },
  FUNCTION_EXISTS: {
    meaning: "The node already serves this version of the function.",
    hint: "close the existing one first, or serve another version",
  },
  FUNCTION_CLOSED: {
    meaning: "The functions service is closed.",
    hint: "stop calling before you close the node",
  },
  GROUP_NO_QUORUM: {
    meaning: "The group had no leader in time. The command was not applied.",
    hint: "check its members: mosaik groups status GROUP",
  },
  GROUP_UNKNOWN_OUTCOME: {
    meaning:
      "The leader did not confirm the command. It may or may not have been applied, but never twice.",
    hint: "query the state before you retry",
  },
  GROUP_LEAVE_REFUSED: {
    meaning: "Without this member the group would lose its quorum, so it cannot leave.",
    hint: "start the missing voters first: mosaik groups status GROUP",
  },
  GROUP_NOT_CONFIGURED: {
    meaning:
      "The settings of the group were not changed in time: it has no leader, or a member is away or has an earlier release.",
    hint: "start and upgrade the members that the message names, then retry",
  },
  GROUP_REJECTED: {
    meaning: "The state machine rejected the command.",
    hint: "read the reason in the message",
  },
  GROUP_COMMAND_INVALID: {
    meaning: "The command does not match the schema or codec of the state machine.",
    hint: "compare the command with the schema",
  },
  GROUP_COMMAND_TOO_LARGE: {
    meaning: "The command is larger than a log entry may be.",
    hint: "split it into smaller parts",
  },
  GROUP_FULL: {
    meaning: "Too many commands or queries are pending.",
    hint: "await each call before sending more, or retry later",
  },
  GROUP_QUERY_FAILED: {
    meaning: "The state machine threw an error in a query.",
    hint: "read the cause",
  },
  GROUP_NO_STATE: {
    meaning: "A witness has no state and cannot answer queries.",
    hint: "query another member",
  },
  GROUP_CLOSED: {
    meaning: "The group or its handle is closed, or the member has left.",
    hint: "join again",
  },
  GROUP_STORAGE_FAILED: {
    meaning:
      "The disk failed, is full, or belongs to another node or process. The member has stopped.",
    hint: "read the message: it names the other node or process; otherwise free some space or replace the disk, then restart the node",
  },
  GROUP_HALTED: halted,
  GROUP_JOINED_OTHERWISE: {
    meaning: "The node has already joined the group with other options.",
    hint: "join with the same options",
  },
  GROUP_BAD_SNAPSHOT: {
    meaning: "A file is not a snapshot, belongs to another state machine, or is damaged.",
    hint: "create a new one: mosaik groups snapshot GROUP --out FILE",
  },
  GROUP_LEADERSHIP_LOST: {
    meaning:
      "This node no longer leads the election, and another one may have started the function.",
    hint: "end the function when its signal aborts; it starts again when this node is elected again",
  },
  GROUP_NOT_ALLOWED: {
    meaning: "The rules of the group do not let this node take part as it wants to.",
    hint: "give the node the ticket that `allow` asks for, or let it be an observer",
  },
  GROUP_BAD_KEY: {
    meaning: "A text is not a group key.",
    hint: "copy the whole line, from 'mosaik-key:' to its end; 'mosaik keygen --group' generates one",
  },
  STORAGE_IDENTITY: {
    meaning: "A folder has the identity of another node, or one that cannot be read.",
    hint: "give each node a folder of its own, and restore a damaged node.key from a backup",
  },
  STORAGE_LOCKED: {
    meaning: "A directory or lock is in use by this or another process or tab.",
    hint: "use a separate folder or name for each process",
  },
  STORAGE_UNUSABLE: {
    meaning:
      "A folder cannot hold data: the path is not a folder, cannot be written, or has no locks.",
    hint: "read the message: it names the path and the reason; choose a folder on a local disk that this user can write",
  },
  STORAGE_REMOVED: {
    meaning:
      "The data folder was removed or replaced while the node was running. What the node stores is lost when it stops.",
    hint: "save groups without other members: mosaik groups snapshot GROUP --out FILE; then restart the node",
  },
  STORE_NOT_CONFIGURED: {
    meaning:
      "The settings of the collection's group were not changed in time: it has no leader, or a member is away or has an earlier release.",
    hint: "start and upgrade the members that the message names, then retry",
  },
  STORE_NOT_ALLOWED: {
    meaning: "The rules of the collection do not let this node read or write it.",
    hint: "give the node the ticket that `allow` asks for",
  },
  STORE_NO_QUORUM: {
    meaning: "The collection had no leader in time. The change was not applied.",
    hint: "check its members: mosaik groups status GROUP",
  },
  STORE_UNKNOWN_OUTCOME: {
    meaning:
      "The leader did not confirm the change. It may or may not have been applied, but never twice.",
    hint: "read the current value before you retry",
  },
  STORE_REJECTED: {
    meaning: "The change was rejected: the index does not exist, or an update threw an error.",
    hint: "read the reason in the message",
  },
  STORE_VALUE_INVALID: {
    meaning: "A key or value does not match the schema or codec of the collection.",
    hint: "compare it with the schema",
  },
  STORE_VALUE_UNREADABLE: {
    meaning:
      "A key or value does not match the schema of this node: another release wrote it. Other items and other nodes are not affected.",
    hint: "upgrade this node, or write the item again",
  },
  STORE_CHANGE_TOO_LARGE: {
    meaning: "The change is larger than a group accepts at a time.",
    hint: "split it into smaller changes",
  },
  STORE_FULL: {
    meaning: "Too many changes or reads are pending.",
    hint: "await each call before sending more, or retry later",
  },
  STORE_OPENED_OTHERWISE: {
    meaning: "The collection is already open on this node with other options.",
    hint: "open it with the same options",
  },
  STORE_STORAGE_FAILED: {
    meaning:
      "The disk failed, or belongs to another node or process. Pending changes may or may not have been applied.",
    hint: "read the message: it names the other node or process; otherwise free some space or replace the disk, then restart the node",
  },
  STORE_SNAPSHOT_CORRUPT: {
    meaning: "The content of a snapshot does not match its checksum.",
    hint: "check the disk and the memory of the machine",
  },
  STORE_HALTED: halted,
  STORE_LEAVE_REFUSED: {
    meaning: "Without this writer the collection would lose its quorum, so it cannot leave.",
    hint: "start the missing writers first: mosaik groups status GROUP",
  },
  STORE_CLOSED: {
    meaning: "The collection is closed.",
    hint: "open it again",
  },
  STORE_JOB_FAILED: {
    meaning: "All attempts of a job have failed. The queue keeps it as a dead letter.",
    hint: "read the error, remove its cause, then send the job back: mosaik queue retry QUEUE JOB",
  },
  STORE_JOB_UNKNOWN: {
    meaning: "The queue does not have the job: it was never added, or was removed since.",
    hint: "keep completed jobs for longer: the option retain of defineQueue",
  },
  STORE_LEASE_LOST: {
    meaning: "The run of a job lost its lease, so the job may run elsewhere now.",
    hint: "end the run when its signal aborts; do not block the event loop for longer than the lease",
  },
  STORE_HISTORY_EXISTS: {
    meaning: "The node already retains the history of the stream.",
    hint: "use the existing history, or close it first",
  },
  STORE_INITIAL_STATE_EXISTS: {
    meaning: "The node already provides an initial state for the stream.",
    hint: "close the existing one first",
  },
  STORE_HISTORY_LOCKED: {
    meaning: "The history is already open in this or another process.",
    hint: "use a separate folder for each process",
  },
  STORE_HISTORY_FAILED: {
    meaning: "The history cannot be read or written.",
    hint: "check the disk; the cause has details",
  },
  STORE_VIEW_EXISTS: {
    meaning: "The node already folds the view.",
    hint: "use the existing view",
  },
  CODEC_MALFORMED: {
    meaning: "The bytes are not valid for this codec.",
    hint: "use the same codec on both sides",
  },
  CODEC_TOO_DEEP: {
    meaning: "A value is nested more than 64 levels deep.",
    hint: "use a flatter structure",
  },
  CODEC_FORBIDDEN_KEY: {
    meaning: "A value has a key that could reach an object's prototype.",
    hint: "use another key",
  },
  CODEC_UNENCODABLE: {
    meaning: "The codec cannot represent a value.",
    hint: "use another codec, or send plain data",
  },
  CONDITION_CLOSED: {
    meaning: "The object that was waited for has been closed.",
    hint: "stop waiting before you close it",
  },
  MESSAGE_TOO_LARGE: {
    meaning: "A message is larger than the limit of its kind.",
    hint: "send less data at a time",
  },
  MESSAGE_MALFORMED: {
    meaning: "The bytes are not a valid message.",
    hint: "run the same version of mosaik on both sides",
  },
  MESSAGE_MISMATCH: {
    meaning: "The bytes do not decode to the expected message.",
    hint: "run the same version of mosaik on both sides",
  },
  SCHEMA_MISMATCH: {
    meaning: "A value does not match its schema.",
    hint: "see the message for details",
  },
  SCHEMA_ASYNC: {
    meaning: "A schema validates asynchronously, which is not supported here.",
    hint: "use a synchronous schema",
  },
  SIGNATURE_INVALID: {
    meaning: "A signature is not valid.",
    hint: "find the peer that sends it: it is broken or hostile",
  },
  CLI_USAGE: {
    meaning: "An argument is unknown, missing or not valid, or two exclude each other.",
    hint: "run the command with --help",
  },
  CLI_BAD_CONFIG: {
    meaning: "A config file, a context or an environment variable has a value that is not valid.",
    hint: "mosaik config show --sources",
  },
  CLI_NO_NETWORK: {
    meaning: "No network was given: by option, environment variable, config file or context.",
    hint: "add --network NAME, or an invite",
  },
  CLI_NO_SEED: {
    meaning: "No seed was given, and multicast DNS found no node of the network nearby.",
    hint: "check the name of the network, or add --seed ADDRESS or the invite that a node prints",
  },
  CLI_NOT_FOUND: {
    meaning: "The thing that was named does not exist in the network, or is not known yet.",
    hint: "run the ls command of its kind to list what exists",
  },
  CLI_AMBIGUOUS: {
    meaning: "The name or the start of an id matches several things.",
    hint: "use more digits of the id",
  },
  CLI_UNREACHABLE: {
    meaning: "A server does not answer.",
    hint: "check its address and that it is running",
  },
  CLI_TIMEOUT: {
    meaning: "The command took longer than --timeout allows.",
    hint: "allow more time: --timeout 30s",
  },
  CLI_NOT_CONFIRMED: {
    meaning: "The command needs a confirmation, which was not given.",
    hint: "add --yes to confirm in advance",
  },
  CLI_UNHEALTHY: {
    meaning: "A check found a problem.",
    hint: "see the output above",
  },
  CLI_BAD_TICKET: {
    meaning: "A ticket has expired, is for another peer, or is not signed by that key.",
    hint: "decode it: mosaik ticket inspect TOKEN",
  },
  CLI_REFUSED: {
    meaning: "All producers refused the subscription, so that no item would come.",
    hint: "see who is refused and why: mosaik streams show STREAM",
  },
  CLI_NO_LEADER: {
    meaning: "The group has no leader, as far as its reachable members know.",
    hint: "check its members: mosaik groups status GROUP",
  },
  CLI_FILE: {
    meaning: "A file cannot be read or written.",
    hint: "check the path and its permissions",
  },
  CLI_FAILED: {
    meaning: "An unexpected error: a bug in mosaik or a problem of this machine.",
    hint: "if it persists, report it with the output of 'mosaik debug bundle'",
  },
  CLI_LEADERSHIP_LOST: {
    meaning:
      "This process lost the lock while its command was running, so the command was stopped.",
    hint: "run it again: it starts once it has the lock",
  },
};

/** The explanations of all error codes that mosaik reports. The types ensure that none is missing. */
export const errorPages: ReadonlyMap<string, ErrorPage> = new Map(Object.entries(pages));
