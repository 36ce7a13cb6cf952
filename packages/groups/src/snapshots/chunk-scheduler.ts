import { backoffMs } from "@mosaik/primitives/internal";
import {
  slowChunkTimeoutMs,
  snapshotChunksPerMember,
  snapshotChunkTimeoutMs,
  snapshotUnavailableMs,
  snapshotWindowChunks,
} from "../config.ts";
import type { MemberId } from "../raft/membership.ts";

interface Provider {
  /** Requested chunks that have not arrived. */
  readonly asked: Set<number>;
  /** End of its time limit, while chunks are requested from it. */
  deadlineMs: number;
  /** When that time limit began. */
  sinceMs: number;
  /** Earliest time of the next request. */
  notBeforeMs: number;
  /** Number of timeouts and disconnects with open requests. */
  timeouts: number;
  hasNone: boolean;
}

/** A request for a chunk to a member. */
export interface ChunkRequest {
  readonly to: MemberId;
  readonly chunk: number;
}

/** The result of an arrived chunk. */
export type Arrival = "taken" | "wrong" | "needless";

/**
 * The parallel download of a snapshot's chunks from several members (R13).
 *
 * 1. A chunk counts only if it matches the hash in the leader's offer. A sender of other data is
 * not asked again.
 * 2. The leader is asked only if no other member is known or expected to have the snapshot.
 * 3. The requests of a member that times out, does not have the snapshot, or disconnects go to
 * others.
 * 4. Only a window of chunks is requested or buffered: they are delivered in order.
 */
export class ChunkScheduler {
  readonly #chunks: number;
  readonly #isGenuine: (chunk: number, bytes: Uint8Array) => boolean;
  readonly #providers = new Map<MemberId, Provider>();
  readonly #rejected = new Set<MemberId>();
  /** Members that disconnected with open requests, and have sent nothing since. */
  readonly #disconnected = new Map<MemberId, Pick<Provider, "timeouts" | "notBeforeMs">>();
  readonly #waiting = new Map<number, Uint8Array>();
  #leader: MemberId;
  #delivered = 0;

  constructor(
    chunks: number,
    leader: MemberId,
    isGenuine: (chunk: number, bytes: Uint8Array) => boolean,
  ) {
    this.#chunks = chunks;
    this.#leader = leader;
    this.#isGenuine = isGenuine;
  }

  /** True if all chunks were delivered. */
  get isWhole(): boolean {
    return this.#delivered === this.#chunks;
  }

  /** The next chunk in order, once it has arrived. */
  get next(): Uint8Array | undefined {
    return this.#waiting.get(this.#delivered);
  }

  /** True if no member is left to ask, and the leader does not have the snapshot either. */
  get isUnavailable(): boolean {
    const leader = this.#providers.get(this.#leader);
    const isOut = leader?.hasNone === true || this.#rejected.has(this.#leader);
    return isOut && !this.isWhole && this.#waiting.size === 0 && this.#asked().size === 0;
  }

  /** Time of the next check without an arrival. Call it after `requests`. */
  nextMs(nowMs: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { asked, deadlineMs, notBeforeMs } of this.#providers.values()) {
      const at = asked.size > 0 ? deadlineMs : notBeforeMs;
      if (at > nowMs) next = Math.min(next, at);
    }
    return next;
  }

  /** The leader, which is asked last. */
  set leader(leader: MemberId) {
    this.#leader = leader;
    const provider = this.#providers.get(leader);
    if (provider) provider.hasNone = false;
  }

  /** Adds a member that may have the snapshot. */
  addProvider(id: MemberId): void {
    if (this.#providers.has(id) || this.#rejected.has(id)) return;
    const asked = new Set<number>();
    const { timeouts, notBeforeMs } = this.#disconnected.get(id) ?? { timeouts: 0, notBeforeMs: 0 };
    this.#providers.set(id, {
      asked,
      deadlineMs: 0,
      sinceMs: 0,
      notBeforeMs,
      timeouts,
      hasNone: false,
    });
  }

  /** Removes a member that cannot be reached any more. */
  removeProvider(id: MemberId, nowMs: number): void {
    const provider = this.#providers.get(id);
    this.#providers.delete(id);
    if (provider === undefined || provider.asked.size === 0) return;
    rest(provider, nowMs + pauseMs(provider.timeouts++));
    this.#disconnected.set(id, provider);
  }

  /** Handles a member's reply that it does not have the snapshot. */
  unavailable(id: MemberId, nowMs: number): void {
    const provider = this.#providers.get(id);
    if (provider === undefined || provider.asked.size === 0) return;
    provider.hasNone = true;
    rest(provider, nowMs + snapshotUnavailableMs);
  }

  /** Gives a member more time, because its bytes are arriving. Returns false if it owes no chunk. */
  receiving(id: MemberId, nowMs: number): boolean {
    const provider = this.#providers.get(id);
    if (provider === undefined || provider.asked.size === 0) return false;
    const latestMs = provider.sinceMs + slowChunkTimeoutMs;
    provider.deadlineMs = Math.min(nowMs + snapshotChunkTimeoutMs, latestMs);
    return true;
  }

  /** Handles a chunk from a member. */
  arrived(id: MemberId, chunk: number, bytes: Uint8Array, nowMs: number): Arrival {
    const provider = this.#providers.get(id);
    if (provider === undefined) return "needless";
    const isWanted = this.#isWanted(chunk);
    if (provider.asked.delete(chunk) || isWanted) {
      awaitChunk(provider, nowMs); // unrequested chunks do not extend the limit
    }
    if (!isWanted) return "needless";
    if (!this.#isGenuine(chunk, bytes)) {
      this.#rejected.add(id);
      this.#providers.delete(id);
      return "wrong";
    }
    provider.timeouts = 0;
    provider.hasNone = false;
    this.#disconnected.delete(id);
    for (const { asked } of this.#providers.values()) asked.delete(chunk);
    this.#waiting.set(chunk, bytes);
    return "taken";
  }

  /** Marks the next chunk in order as delivered. */
  delivered(): void {
    if (this.#waiting.delete(this.#delivered)) this.#delivered++;
  }

  /** The requests to send now. Those that timed out go to other members. */
  requests(nowMs: number): ChunkRequest[] {
    for (const provider of this.#providers.values()) {
      if (provider.asked.size === 0 || nowMs < provider.deadlineMs) continue;
      rest(provider, nowMs + pauseMs(provider.timeouts++));
    }
    const asked = this.#asked();
    const end = Math.min(this.#chunks, this.#delivered + snapshotWindowChunks);
    const requests: ChunkRequest[] = [];
    for (let chunk = this.#delivered; chunk < end; chunk++) {
      if (asked.has(chunk) || this.#waiting.has(chunk)) continue;
      const to = this.#choose(nowMs);
      if (to === undefined) break;
      requests.push({ to, chunk });
      this.#ask(to, chunk, nowMs);
    }
    return requests;
  }

  #ask(to: MemberId, chunk: number, nowMs: number): void {
    const provider = this.#providers.get(to);
    if (provider === undefined) return;
    if (provider.asked.size === 0) awaitChunk(provider, nowMs);
    provider.asked.add(chunk);
  }

  /** The available member with the fewest open requests. */
  #choose(nowMs: number): MemberId | undefined {
    const others = [...this.#providers].filter(([id]) => id !== this.#leader);
    const last = this.#providers.get(this.#leader);
    const isSpared = last === undefined || others.some(([, provider]) => isUseful(provider));
    let chosen: MemberId | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const [id, provider] of isSpared ? others : [...others, [this.#leader, last] as const]) {
      const most = isUseful(provider) ? snapshotChunksPerMember : 1;
      const { size } = provider.asked;
      if (provider.notBeforeMs > nowMs || size >= most || size >= least) continue;
      [chosen, least] = [id, size];
    }
    return chosen;
  }

  #isWanted(chunk: number): boolean {
    const isInWindow = chunk >= this.#delivered && chunk < this.#delivered + snapshotWindowChunks;
    return isInWindow && chunk < this.#chunks && !this.#waiting.has(chunk);
  }

  #asked(): Set<number> {
    return new Set([...this.#providers.values()].flatMap(({ asked }) => [...asked]));
  }
}

function awaitChunk(provider: Provider, nowMs: number): void {
  provider.sinceMs = nowMs;
  provider.deadlineMs = nowMs + snapshotChunkTimeoutMs;
}

function rest(provider: Provider, notBeforeMs: number): void {
  provider.asked.clear();
  provider.notBeforeMs = notBeforeMs;
}

/** Pause after this many timeouts, ms. */
function pauseMs(timeouts: number): number {
  const policy = { firstMs: snapshotChunkTimeoutMs, longestMs: 16 * snapshotChunkTimeoutMs };
  return backoffMs(policy, timeouts + 1, "no-jitter");
}

/**
 * True unless the member is known to be useless; a useless one gets a single request now and then.
 */
function isUseful({ hasNone, timeouts }: Provider): boolean {
  return !hasNone && timeouts === 0;
}
