import { MosaikError } from "@mosaik/primitives";
import { formatBytes } from "@mosaik/primitives/internal";
import { choreWorkPerWrite, reservedPrefix } from "../config.ts";
import { limitIn } from "./bounds.ts";
import type { Allowance, EngineCall, EngineRef, WriteContext } from "./operation.ts";
import { type Quota, reserveAbove } from "./quota.ts";
import type { Store } from "./store.ts";
import { isOverLimit, type StoredCollection } from "./stored-collection.ts";

/** The size of a collection before a write. */
type Size = Pick<StoredCollection, "entries" | "bytes">;

/** Scheduled jobs get only a part of the reserve. The rest must stay free for running them, or no queue could drain. */
const scheduledReserveShare = 0.5;
/**
 * Setting a TTL is never refused, so a client could trade its room for a larger value again and again. Beyond this share
 * of the reserve, removing a TTL therefore makes no room for content.
 */
const tradedReserveShare = 0.25;

/**
 * Decides whether one write fits into the quotas and into the limits of its collections, and evicts entries of caches to
 * make it fit. The calls run first and are judged together afterwards, so a transaction may store before it deletes.
 */
export class SizeCheck {
  /** The collection that an error of {@link finish} is about. */
  subject: EngineRef | undefined;
  readonly #store: Store;
  readonly #quota: Quota;
  readonly #context: WriteContext;
  /** By how many bytes the calls with each allowance have grown the store. */
  readonly #growth: Record<Allowance, number> = {
    quota: 0,
    reserve: 0,
    locks: 0,
    names: 0,
    always: 0,
  };
  /** The part of that growth which the quota of a ticket may refuse. */
  #ticketGrowth = 0;
  /** By how many bytes the calls with the allowance `quota` have grown the content. */
  #contentGrowth = 0;
  /** The collections with a limit that the write has used, by name. */
  #limited: Map<string, { readonly call: EngineCall; readonly before: Size }> | undefined;
  /** The collection that has grown last. */
  #grown: EngineRef | undefined;

  constructor(store: Store, quota: Quota, context: WriteContext) {
    this.#store = store;
    this.#quota = quota;
    this.#context = context;
  }

  /** Carries out a call of the write, and returns its output. */
  run(call: EngineCall): unknown {
    const { collection, operation } = call;
    if (operation.access === "read") return this.#context.call(call);
    const { allowance } = operation;
    const stored = this.#store.find(collection);
    const hasLimit =
      (stored === undefined ? limitIn(collection.bounds) : stored.limit) !== undefined;
    if (hasLimit && allowance === "quota" && !this.#limited?.has(collection.name)) {
      const before = { entries: stored?.entries ?? 0, bytes: stored?.bytes ?? 0 };
      this.#limited ??= new Map();
      this.#limited.set(collection.name, { call, before });
    }
    const bytesBefore = this.#quota.storedBytes;
    const contentBefore = this.#quota.contentBytes;
    const output = this.#context.call(call);
    const bytes = this.#quota.storedBytes - bytesBefore;
    this.#growth[allowance] += bytes;
    if (allowance === "quota") this.#contentGrowth += this.#quota.contentBytes - contentBefore;
    if (this.#context.payer !== undefined && !isRunningWork(allowance, collection))
      this.#ticketGrowth += bytes;
    if (bytes > 0) this.#grown = collection;
    return output;
  }

  /** @throws `QUOTA_EXCEEDED` if the write has to be undone. */
  finish(): void {
    const quota = this.#quota;
    const growth = this.#growth;
    for (const { call, before } of this.#limited?.values() ?? []) {
      this.subject = call.collection;
      const collection = this.#store.find(call.collection);
      if (collection?.limit?.evicts) this.#makeRoom(collection);
      else if (collection !== undefined) checkLimit(collection, before);
    }
    this.subject = this.#grown;
    this.#checkTicket();
    if (this.#lacksRoom())
      throw quota.refusal(growth.quota > 0 ? growth.quota : this.#contentGrowth);
    if (growth.reserve > 0 && quota.exceeds(scheduledReserveShare))
      throw quota.refusal(growth.reserve);
    if (growth.names > 0 && quota.lacksRoomForNames) throw quota.refusal(growth.names);
    if (
      growth.locks > 0 &&
      quota.storedBytes > quota.limitBytes &&
      quota.coordinationBytes > quota.reserveBytes
    )
      throw tooManyLeases(quota);
  }

  #lacksRoom(): boolean {
    if (this.#growth.quota > 0) return this.#quota.exceeds(0);
    return this.#contentGrowth > 0 && this.#quota.exceeds(tradedReserveShare);
  }

  /** A peer has one reserve above its quota, so that it can still take a lock or start a worker in order to clean up. */
  #checkTicket(): void {
    if (this.#context.payer === undefined) return;
    const { peer, quotaBytes } = this.#context.payer;
    const bytes = this.#ticketGrowth;
    if (bytes <= 0) return;
    const usedBytes = this.#quota.sizeOf(this.#store.accounts.balanceOf(peer));
    const reserveBytes = this.#growth.quota > 0 ? 0 : reserveAbove(quotaBytes);
    if (usedBytes + bytes <= quotaBytes + reserveBytes) return;
    const message =
      `the quota in the writer's ticket is used up, so nothing was written: that node has stored ${formatBytes(usedBytes)} ` +
      `of ${formatBytes(quotaBytes)}, and the write needs ${formatBytes(bytes)} more. Delete data that it has ` +
      "written, or give it a ticket with a higher limits.quotaBytes";
    const data = { usedBytes, quotaBytes };
    throw new MosaikError("QUOTA_EXCEEDED", message, { detail: "ticket", data });
  }

  /** Evicts a bounded number of entries. The chores of later commands go on if the cache is still too large. */
  #makeRoom(cache: StoredCollection): void {
    const store = this.#store;
    const quota = this.#quota;
    const { version, now } = this.#context;
    const workMax = store.work + choreWorkPerWrite;
    while (store.work < workMax) {
      const isTooLarge = isOverLimit(cache);
      if (!isTooLarge && !this.#lacksRoom()) return;
      const bytesBefore = quota.storedBytes;
      const contentBefore = quota.contentBytes;
      // In a full key space, a write that would have to evict itself is refused instead.
      if (!store.evictOldest(cache, { version, now, sparesOwn: !isTooLarge })) return;
      const freedBytes = bytesBefore - quota.storedBytes;
      this.#growth.quota -= freedBytes;
      this.#ticketGrowth -= freedBytes;
      this.#contentGrowth -= contentBefore - quota.contentBytes;
    }
  }
}

/**
 * Whether a call belongs to a running job or a held lease, which no ticket may stop. Setting a TTL does not: a client
 * could turn the room for it into a larger value, again and again.
 */
function isRunningWork(allowance: Allowance, { name, kind }: EngineRef): boolean {
  return allowance === "always" && (kind === "queue" || name.startsWith(reservedPrefix));
}

/**
 * A collection that exceeds its limit because the limit was lowered may still keep its size or
 * shrink.
 */
function checkLimit(collection: StoredCollection, before: Size): void {
  for (const measure of ["entries", "bytes"] as const) {
    const limit = collection.limit?.[measure];
    const size = collection[measure];
    if (limit === undefined || size <= limit || size <= before[measure]) continue;
    const text = (count: number) => (measure === "bytes" ? formatBytes(count) : `${count} entries`);
    const message =
      `it is full, so nothing was written: its limit is ${text(limit)}, and the write would make it ${text(size)}. ` +
      'Delete entries, or raise "limit" in its definition, or with configure()';
    const data = { measure, limit, size: before[measure] };
    throw new MosaikError("QUOTA_EXCEEDED", message, { detail: "collection-limit", data });
  }
}

function tooManyLeases({ advice, limitBytes, reserveBytes, usedBytes }: Quota): MosaikError {
  const message =
    `the key space is full, and locks, elections and workers have used up their reserve of ${formatBytes(reserveBytes)}. ` +
    `Release locks, or make room within the quota. ${advice}`;
  const data = { usedBytes, quotaBytes: limitBytes };
  return new MosaikError("QUOTA_EXCEEDED", message, { detail: "key-space", data });
}
