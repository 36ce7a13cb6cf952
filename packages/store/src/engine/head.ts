import type { Move, PastMoves } from "./spaces/move.ts";
import type { NetworkRecords } from "./spaces/records.ts";
import type { KeySpan } from "./transaction/range-set.ts";

/** The level of the rules of the first release. */
export const firstLevel = 1;

/** How much one data node can hold, as it has told the others through the log. */
export interface Capacity {
  readonly peer: string;
  readonly bytes: number;
  /** How far this share can grow beside the other spaces of the data node, in bytes. Default: `bytes`. */
  readonly reachableBytes?: number | undefined;
}

/** The replicated part of the quota. It decides the outcome of writes, so no local setting may take its place. */
export interface QuotaState {
  /** The capacities of the data nodes in ascending order. The smallest capacity is the quota. */
  readonly capacities: readonly Capacity[];
  /** How many bytes each stored record counts in addition to its key and its value. */
  readonly overheadBytes: number;
  /** If the quota was lowered below the data, the smallest size that the data has had since; otherwise 0. */
  readonly inheritedBytes: number;
}

/** Some keys of one collection. */
export interface CollectionKeys {
  readonly name: string;
  readonly spans: readonly KeySpan[];
}

/** The keys that a transaction has reserved, or is waiting for. */
export interface Reservation {
  /** Identifies it in the key space. Its client knows it by `id`. */
  readonly token: number;
  readonly peer: string;
  readonly id: number;
  readonly keys: readonly CollectionKeys[];
  /** A `resting` reservation has ended, and only keeps other reservations from beginning. */
  readonly state: "waiting" | "held" | "resting";
  /** The time at which this state runs out. */
  readonly until: number;
  /** Whether a write has had to wait for it. */
  readonly hasHeldUp: boolean;
}

/** All reservations. They decide which writes are applied, so they are replicated. */
export interface ReservationState {
  /** In the order of the requests. */
  readonly queue: readonly Reservation[];
  /** When each client will have paid for the reservations that it has held. */
  readonly charges: readonly { readonly peer: string; readonly paidAt: number }[];
  /** The earliest time at which a reservation may begin or run out, or `null` if there is none. */
  readonly dueAt: number | null;
}

/** What a space knows about the owners of names, apart from its entries about single names. See `spaces/owners.ts`. */
interface NamesState {
  /** False for the default space. */
  readonly isNamedSpace: boolean;
  /** The version at which a note, a permit or a record last changed, or a name was dropped; 0 if none ever has. */
  readonly changedAt: number;
  /** The notes up to this version are void. */
  readonly voidedAt: number;
  /** The spaces whose names the default space must read before it creates anything, and those that it has read in this epoch. */
  readonly awaited: readonly string[];
  readonly read: readonly string[];
  /** The version at which it last stopped waiting for a space, or 0. */
  readonly rebuiltAt: number;
}

/** The state of the key space, apart from its collections and sessions. */
export interface Head {
  /** The level whose rules apply. The group raises it once all data nodes of the space know a later level. */
  level: number;
  /** The instance of the group in which the key space first began. It is empty until then. */
  origin: string;
  /** The instance of the group in which the present epoch began. */
  instance: string;
  /** The version at which the present epoch began; 0 before the first. */
  epoch: number;
  /** The last number that was used as a version or as a token. */
  version: number;
  now: number;
  graceUntil: number;
  quota: QuotaState;
  reservations: ReservationState;
  /** The move in which this space is taking part. */
  move: Move | null;
  pastMoves: PastMoves;
  names: NamesState;
  /** Which spaces exist, and which data nodes are drained. Only the default space has any. */
  records: NetworkRecords;
}
