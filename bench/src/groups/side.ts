import type { Timings } from "./cases.ts";

/** The systems that are compared: ours, a peer, and a ceiling for writes. */
export const sideNames = ["ours", "etcd", "tls"] as const;

/** The name of a system. */
export type SideName = (typeof sideNames)[number];

/** How many members a group has. */
export const membersCount = 3;
/** Writes go to this many keys in turn, with values of this many bytes. */
export const keysCount = 100;
export const valueBytes = 64;

/** The settings of a member's process. */
export interface Place {
  /** Ours and the ceiling: those that are there already. The peer: the member whose client this is. */
  readonly addresses: readonly string[];
  /** Where the data goes; empty: to memory. */
  readonly directory: string;
  readonly timings: Timings;
  /** Ours: true if writes of one moment may share a log position. */
  readonly sharesPositions?: boolean;
  /** Ours: what the members of this group share, and who this one is, also after a restart. */
  readonly key: string;
  readonly secretKey: string;
}

/** A system, at one of its members. */
export interface Side {
  open(place: Place): Promise<Client>;
}

/** A client of one member. */
export interface Client {
  /** Where others find this member. */
  readonly address: string;
  /** True if all members are up, follow one leader, and can vote. */
  isWhole(): Promise<boolean>;
  /** True if this member is the leader. */
  leads(): Promise<boolean>;
  /** Writes a value under the key of a number; resolves when it is committed. */
  write(key: number): Promise<void>;
  /** Reads the value of a key. */
  read(key: number, consistency: "strong" | "weak"): Promise<void>;
  /** How many writes the group holds, as a strong read at this member tells. */
  written(): Promise<number>;
  close(): Promise<void>;
}
