import type { Clock, Logger, PeerId, Timer } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import * as v from "valibot";
import { groupLimits, producerRunsMax } from "../config.ts";
import { compareOffsets, type Position, type RunOffset } from "../position.ts";
import type { BlockLog } from "../retention/block-storage.ts";

/** The progress of a consumer group. */
export interface GroupPosition {
  readonly name: string;
  /** An offset for each run that the group has read, oldest run first. */
  readonly offsets: readonly RunOffset[];
  /** When the group last had members, in wall-clock milliseconds. */
  readonly usedAtMs: number;
  /** The peer that started the group, if it did so at this keeper. */
  readonly founder?: PeerId | undefined;
}

/** Follows the positions of a keeper, for another keeper. */
export type PositionsListener = (group: GroupPosition) => void;

const peer = v.custom<PeerId>((id) => typeof id === "string");
const offset = v.object({ producer: peer, incarnation: v.string(), sequence: v.number() });
/** Names are chosen by peers, so they are values here and never keys. */
const Stored = v.object({
  keepers: v.array(peer),
  durableKeepers: v.array(peer),
  owners: v.array(peer),
  ends: v.array(offset),
  groups: v.array(
    v.object({
      name: v.string(),
      usedAtMs: v.number(),
      founder: v.optional(peer),
      offsets: v.array(offset),
    }),
  ),
});

/**
 * What a keeper stores for the consumer groups of a stream: their positions, the other keepers that
 * it knows of, and the runs that have ended cleanly.
 *
 * Invariant: an offset only moves forward. Any offset that a keeper has ever reported is true, so
 * two positions merge to the later offset in each run, and a lost or outdated position only causes
 * redeliveries. A single offset per producer would not be enough, because a keeper that has never
 * met the others can lead a group past a run without knowing of it.
 */
export class GroupPositions {
  /** The other keepers, whether or not they are running. Call {@link save} after a change. */
  readonly keepers = new Set<PeerId>();
  /** The other keepers that are known to have a disk. Call {@link save} after a change. */
  readonly durableKeepers = new Set<PeerId>();
  /** The peer ids under which this storage was used. A node without a stored key has a new one after each start. */
  #owners: readonly PeerId[] = [];
  /** The ends of the runs whose producers have closed cleanly, the oldest first. */
  readonly #ends = new Map<string, RunOffset>();
  readonly #groups = new Map<string, GroupPosition>();
  readonly #listeners = new Set<PositionsListener>();
  readonly #storage: BlockLog | undefined;
  readonly #clock: Clock;
  readonly #log: Logger;
  #writing: Promise<void> | undefined;
  #retry: Timer | undefined;
  #isChanged = false;
  #hasFailed = false;

  /** Reads the stored positions. Rejects if the storage fails. */
  static async load(
    storage: BlockLog | undefined,
    clock: Clock,
    log: Logger,
  ): Promise<GroupPositions> {
    const positions = new GroupPositions(storage, clock, log);
    const bytes = await storage?.readGroups();
    if (bytes === undefined) return positions;
    const decoded = bytes === "damaged" ? undefined : msgpackCodec.decode(bytes);
    if (!decoded?.ok || !v.is(Stored, decoded.value)) {
      log.error(
        "the stored positions of consumer groups are damaged; unless another keeper has them, the groups handle all retained items again",
      );
      return positions;
    }
    for (const keeper of decoded.value.keepers) positions.keepers.add(keeper);
    for (const keeper of decoded.value.durableKeepers) positions.durableKeepers.add(keeper);
    positions.#owners = decoded.value.owners;
    for (const end of decoded.value.ends) positions.#ends.set(runOf(end), end);
    for (const group of decoded.value.groups) positions.#groups.set(group.name, group);
    return positions;
  }

  private constructor(storage: BlockLog | undefined, clock: Clock, log: Logger) {
    this.#storage = storage;
    this.#clock = clock;
    this.#log = log;
  }

  get all(): readonly GroupPosition[] {
    return [...this.#groups.values()];
  }

  get(name: string): readonly RunOffset[] {
    return this.#groups.get(name)?.offsets ?? [];
  }

  /**
   * True if the group is known or can be added, either by a `founder` or as a copy from another
   * keeper. To make room, it forgets a group that has been unused for a long time.
   */
  hasRoomFor(name: string, founder?: PeerId): boolean {
    if (this.#groups.has(name)) return true;
    const own = founder === undefined ? [] : this.all.filter((group) => group.founder === founder);
    const hasTooMany = own.length >= groupLimits.positionsPerPeerMax;
    if (!hasTooMany && this.#groups.size < groupLimits.positionsMax) return true;
    const unusedSinceMs = this.#clock.now() - groupLimits.unusedMs;
    const unused = (hasTooMany ? own : this.all).find(({ usedAtMs }) => usedAtMs < unusedSinceMs);
    return unused !== undefined && this.#groups.delete(unused.name);
  }

  /** Records the peer id of the node that uses this storage now. */
  addOwner(owner: PeerId): void {
    if (this.wasOwnedBy(owner)) return;
    this.#owners = [...this.#owners, owner].slice(-groupLimits.keepersMax);
    this.save();
  }

  /** True if a keeper is this very storage under one of its peer ids, and so is never away. */
  wasOwnedBy(keeper: PeerId): boolean {
    return this.#owners.includes(keeper);
  }

  /** Reserves the place of a group that a peer opens. */
  reserve(name: string, founder: PeerId): void {
    this.merge({ name, offsets: [], usedAtMs: this.#clock.now(), founder });
  }

  /** Records that a run has no items from this offset on, because its producer has closed cleanly. */
  addEnd(end: RunOffset): void {
    this.#ends.set(runOf(end), end);
    const [oldest = ""] = this.#ends.keys();
    if (this.#ends.size > producerRunsMax) this.#ends.delete(oldest);
    this.save();
  }

  /** True if a run is known to have no items from this offset on. */
  isEnd(offset: RunOffset): boolean {
    return offset.sequence >= (this.#ends.get(runOf(offset))?.sequence ?? Infinity);
  }

  /**
   * Forgets a keeper permanently. It may have had whole runs between the known runs, so no producer
   * restart can be treated as free of gaps any more.
   */
  giveUp(keeper: PeerId): void {
    this.keepers.delete(keeper);
    if (this.durableKeepers.delete(keeper)) this.#ends.clear();
    this.save();
  }

  /** Records the progress of a group that this keeper coordinates, and tells the other keepers. */
  advance(name: string, offsets: readonly RunOffset[]): void {
    if (!this.merge({ name, offsets, usedAtMs: this.#clock.now() })) return;
    const group = this.#groups.get(name);
    if (group !== undefined) for (const listener of [...this.#listeners]) listener(group);
  }

  /** Takes the later offset of each run, and stores the result. Returns true if any offset is new. */
  merge({ name, offsets, usedAtMs, founder }: GroupPosition): boolean {
    if (!this.hasRoomFor(name)) return false;
    const known = this.#groups.get(name);
    const byRun = new Map(known?.offsets.map((offset) => [runOf(offset), offset]));
    const later = new Set<RunOffset>();
    for (const offset of offsets) {
      if (offset.sequence <= (byRun.get(runOf(offset))?.sequence ?? -1)) continue;
      byRun.set(runOf(offset), offset);
      later.add(offset);
    }
    // A history forgets the oldest runs too, so nothing is left of them that could be repeated.
    const merged = [...byRun.values()].sort(compareOffsets).slice(-producerRunsMax);
    const lastUseMs = Math.max(known?.usedAtMs ?? 0, Math.min(usedAtMs, this.#clock.now()));
    this.#groups.set(name, {
      ...(known ?? (founder && { founder })),
      name,
      offsets: merged,
      usedAtMs: lastUseMs,
    });
    const isNews = merged.some((offset) => later.has(offset));
    if (isNews) this.save();
    return isNews;
  }

  /** Calls a listener whenever a group that this keeper coordinates has advanced. */
  subscribe(listener: PositionsListener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Starts to store the current state. */
  save(): void {
    if (this.#storage === undefined) return;
    this.#isChanged = true;
    this.#writing ??= this.#write(this.#storage);
  }

  /** Waits for the last write. Nothing may change afterwards. */
  async close(): Promise<void> {
    if (this.#isChanged) this.save();
    await this.#writing;
    this.#retry?.cancel();
  }

  async #write(storage: BlockLog): Promise<void> {
    this.#retry?.cancel();
    await undefined; // so that the changes of one moment are one write
    try {
      while (this.#isChanged) {
        this.#isChanged = false;
        const stored = {
          keepers: [...this.keepers],
          durableKeepers: [...this.durableKeepers],
          owners: this.#owners,
          ends: [...this.#ends.values()],
          groups: this.all,
        };
        await storage.writeGroups(msgpackCodec.encode(stored));
      }
      this.#hasFailed = false;
    } catch (error) {
      const message =
        "cannot store the positions of consumer groups, so they will repeat items if this node restarts";
      if (!this.#hasFailed) this.#log.error(message, { error });
      this.#hasFailed = true;
      this.#isChanged = true;
      this.#retry = this.#clock.after(groupLimits.saveIntervalMs, () => this.save());
    }
    this.#writing = undefined;
  }
}

/**
 * Returns the latest offset of each producer. The offsets must be sorted with the oldest run first.
 */
export function positionOf(offsets: readonly RunOffset[]): Position {
  return new Map(offsets.map(({ producer, ...offset }) => [producer, offset]));
}

function runOf({ producer, incarnation }: RunOffset): string {
  return `${producer}/${incarnation}`;
}
