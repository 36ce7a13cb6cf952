import { MosaikError } from "@mosaik/primitives";
import { formatBytes } from "@mosaik/primitives/internal";
import {
  groupReserveShare,
  quotaReserveBytesMin,
  quotaReserveShare,
  quotaWarningShare,
  sharing,
} from "../config.ts";
import type { Capacity, QuotaState } from "./head.ts";
import { holdersCollection, leasesCollection, noticesCollection } from "./lock/lease-operations.ts";
import { electionsCollection, locksCollection, schedulersCollection } from "./lock/operations.ts";
import { namesCollection } from "./spaces/names.ts";
import type { Store } from "./store.ts";
import type { Footprint } from "./stored-collection.ts";
import { compareKeys } from "./table.ts";

/** The state before the key space has begun. */
export const noQuota: QuotaState = { capacities: [], overheadBytes: 0, inheritedBytes: 0 };

/** `nearly-full`: writes still work. `full`: writes that grow the data are refused, or soon will be. */
export type QuotaLevel = "ok" | "nearly-full" | "full";

const coordinationCollections = [
  leasesCollection,
  holdersCollection,
  noticesCollection,
  locksCollection,
  electionsCollection,
  schedulersCollection,
];

/** The size of a reserve above a quota, in bytes. */
export function reserveAbove(quotaBytes: number): number {
  return Math.max(quotaReserveBytesMin, Math.floor(quotaBytes * quotaReserveShare));
}

/**
 * Measures a store against its quota.
 *
 * The quota limits the application's data. Some writes must go on when it is reached, so there are three reserves above
 * it: for leases and locks, for jobs and schedules, and for the records of names. None can use up another.
 */
export class Quota {
  readonly #store: Store;
  readonly #head: { quota: QuotaState };

  /** @param head - holds the state, which the methods of this class replace. */
  constructor(store: Store, head: { quota: QuotaState }) {
    this.#store = store;
    this.#head = head;
  }

  get limitBytes(): number {
    return this.#head.quota.capacities[0]?.bytes ?? Number.MAX_SAFE_INTEGER;
  }

  /** How far the quota can follow the data, if the other spaces on the voters do not grow. */
  get reachableBytes(): number {
    const sizes = this.#head.quota.capacities.map((one) => one.reachableBytes ?? one.bytes);
    return Math.min(Number.MAX_SAFE_INTEGER, ...sizes);
  }

  /** The size of each reserve. */
  get reserveBytes(): number {
    return reserveAbove(this.limitBytes);
  }

  /** The size of everything in the store, which is cheaper to get than {@link usedBytes}. */
  get storedBytes(): number {
    return this.sizeOf(this.#store.footprint);
  }

  /** The size of the entries and of the inventory, without indexes such as that of TTLs. */
  get contentBytes(): number {
    const { collections, entries, bytes } = this.#store.inventory.totals;
    return bytes + (entries + collections) * this.#head.quota.overheadBytes;
  }

  /** The size of leases and locks. */
  get coordinationBytes(): number {
    let bytes = 0;
    for (const ref of coordinationCollections) {
      const collection = this.#store.peek(ref);
      if (collection !== undefined) bytes += this.sizeOf(collection);
    }
    return bytes;
  }

  /** Whether the key space is full, and the records of names have used up their reserve. */
  get lacksRoomForNames(): boolean {
    return this.storedBytes > this.limitBytes && this.#namesBytes > this.reserveBytes;
  }

  get #namesBytes(): number {
    const names = this.#store.peek(namesCollection);
    return names === undefined ? 0 : this.sizeOf(names);
  }

  /** The size that counts against the quota, which covers all collections, queues and schedules. */
  get usedBytes(): number {
    return this.storedBytes - this.coordinationBytes - this.#namesBytes;
  }

  get level(): QuotaLevel {
    // A write is refused if it does not fit, so the data usually stops a little below the limit.
    const share = this.usedBytes / this.limitBytes;
    if (share >= 0.99) return "full";
    return share >= quotaWarningShare ? "nearly-full" : "ok";
  }

  sizeOf({ records, recordBytes }: Footprint): number {
    return recordBytes + records * this.#head.quota.overheadBytes;
  }

  /** Whether this many more bytes would fit into the quota. */
  hasRoom(bytes: number): boolean {
    return this.usedBytes + bytes <= this.limitBytes;
  }

  /** Whether they would fit into the quota and the share of the reserve for jobs that consumer groups may use. */
  hasGroupReserve(bytes: number): boolean {
    return this.usedBytes + bytes <= this.#reserveFromBytes + groupReserveShare * this.reserveBytes;
  }

  /** After the quota was lowered, the reserve begins where the data ends, so that jobs can still drain their queues. */
  get #reserveFromBytes(): number {
    return Math.max(this.limitBytes, this.#head.quota.inheritedBytes);
  }

  /** Whether the data is larger than the quota and a share of its reserve. */
  exceeds(reserveShare: number): boolean {
    const { limitBytes } = this;
    if (this.storedBytes <= limitBytes) return false;
    if (reserveShare === 0) return this.usedBytes > limitBytes;
    return this.usedBytes > this.#reserveFromBytes + reserveShare * this.reserveBytes;
  }

  /** Replaces the capacities of the data nodes. */
  setCapacities(all: readonly Capacity[], overheadBytes = this.#head.quota.overheadBytes): void {
    const before = Math.max(this.limitBytes, this.#head.quota.inheritedBytes);
    const capacities = all.toSorted((a, b) => a.bytes - b.bytes || compareKeys(a.peer, b.peer));
    this.#head.quota = { capacities, overheadBytes, inheritedBytes: before };
    this.followData();
  }

  /** Moves the start of the reserve down towards the quota as the data shrinks. */
  followData(): void {
    const state = this.#head.quota;
    if (state.inheritedBytes === 0) return;
    const bytes = Math.min(state.inheritedBytes, this.usedBytes);
    this.#head.quota = { ...state, inheritedBytes: bytes > this.limitBytes ? bytes : 0 };
  }

  /**
   * Explains where the quota comes from, and how to get room. The replicated state does not tell a voter that is down
   * from one that is smaller, so the advice covers both.
   */
  get advice(): string {
    const { capacities } = this.#head.quota;
    const [smallest, largest] = [capacities[0], capacities.at(-1)];
    const shared =
      "That quota is its share of a data node's quotaBytes, of which any other spaces there keep their data and some room to grow";
    const deletion = "data that you no longer need (for the sizes, run mosaik collections ls)";
    const higher = "with a higher quotaBytes (mosaik node --quota SIZE)";
    if (!smallest || !largest || largest.bytes < sharing.heldDownRatio * smallest.bytes)
      return `${shared}. Delete ${deletion}, or, while all data nodes are up, restart them one by one ${higher}`;
    return (
      `${shared}. The voter ${smallest.peer} holds the quota down: it has not raised its share, while another offers ` +
      `${formatBytes(largest.bytes)}. If it is down, start or replace it, and restart no other data node until then. ` +
      `Otherwise delete ${deletion}, or restart it ${higher}`
    );
  }

  /** The error of a write that would grow the data by `bytes` beyond what is allowed. */
  refusal(bytes: number): MosaikError {
    const quotaBytes = this.limitBytes;
    const usedBytes = this.usedBytes - bytes;
    const peer = this.#head.quota.capacities[0]?.peer;
    const message =
      `the key space is full, so nothing was written: it uses ${formatBytes(usedBytes)} of its quota of ` +
      `${formatBytes(quotaBytes)}, and the write needs ${formatBytes(bytes)} more. ${this.advice}`;
    const data = { usedBytes, quotaBytes, peer };
    return new MosaikError("QUOTA_EXCEEDED", message, { detail: "key-space", data });
  }
}
