// Values that the samples of stored and of wire formats share. Never change one: the lines of its samples would change.
import type { RaftEntry, SnapshotMeta } from "../../../packages/groups/src/raft/log.ts";
import type { Configuration } from "../../../packages/groups/src/raft/membership.ts";

/** Stands for a value, a command or any other payload. */
export const bytes = Uint8Array.of(0xa1, 0xa2, 0xa3);

/** The key of a client's session in a group. */
export const session = "sessions";

/** A collection of the store. */
export const collection = { name: "name", kind: "map", codec: "codec" };

/** The members of a group, with each flag set once. */
export const members = [
  { id: "a", kind: "data", voting: true },
  { id: "b", kind: "observer", voting: false, isVolatile: true },
] as unknown as Configuration["members"]; // real ids are longer

/** The settings of a group. */
export const settings = {
  heartbeatMs: 51,
  minElectionMs: 52,
  maxElectionMs: 53,
  bootstrapDelayMs: 54,
  demoteAfterMs: 55,
  promoteAfterMs: 56,
  minVoters: 57,
  maxVoters: 58,
};

const configuration: Configuration = { members, level: 61, machineLevel: 62, settings };

/** Where a snapshot stands in the log. */
export const meta: SnapshotMeta = { index: 63, term: 64, configurationIndex: 65, configuration };

/** An entry of each kind. */
export const entries: readonly RaftEntry[] = [
  { index: 71, term: 81, kind: "command", data: bytes, configuration: undefined },
  { index: 72, term: 82, kind: "noop", data: new Uint8Array(), configuration: undefined },
  { index: 73, term: 83, kind: "configuration", data: new Uint8Array(), configuration },
];

/** Pieces of bytes in hexadecimal. */
export function hex(...pieces: readonly Uint8Array[]): string {
  return pieces.map((piece) => Buffer.from(piece).toString("hex")).join(" ");
}
