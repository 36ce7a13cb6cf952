import type { Clock, Logger, PeerId, Timer } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import * as v from "valibot";
import { groupLimits, producerRunsMax } from "../config.ts";
import type { BlockLog } from "../history/block-storage.ts";
import { compareOffsets, type Offset, type Position } from "../position.ts";

/** How far a consumer group has come: it has finished all items before `position`. */
export interface GroupPosition {
  readonly name: string;
  readonly position: Position;
  /** When the group last had members, in wall-clock milliseconds. */
  readonly usedAtMs: number;
}

/** Follows the positions of a keeper, for another keeper. */
export type PositionsListener = (group: GroupPosition) => void;

const peer = v.custom<PeerId>((id) => typeof id === "string");
const offset = v.object({ incarnation: v.string(), sequence: v.number() });
/** Names are chosen by peers, so they are values here and never keys. */
const Stored = v.object({
  keepers: v.array(peer),
  groups: v.array(
    v.object({
      name: v.string(),
      usedAtMs: v.number(),
      position: v.array(v.tuple([peer, offset])),
    }),
  ),
});

/**
 * What a keeper stores for the consumer groups of a stream: their positions, and the other keepers that it has met.
 *
 * Invariant: an offset only moves forward. Any offset that a keeper ever reported is true, so two positions merge to the
 * later offset of each producer, and a position that is lost or out of date only causes repeats.
 */
export class GroupPositions {
  /** The other keepers, whether or not they are running. Call {@link save} after a change. */
  readonly keepers = new Set<PeerId>();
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
    for (const group of decoded.value.groups) {
      positions.#groups.set(group.name, { ...group, position: new Map(group.position) });
    }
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

  get(name: string): Position | undefined {
    return this.#groups.get(name)?.position;
  }

  /** True if a group is known or can be added. Forgets a group that has not been used for long, to make room. */
  hasRoomFor(name: string): boolean {
    if (this.#groups.has(name) || this.#groups.size < groupLimits.positionsMax) return true;
    const unusedSinceMs = this.#clock.now() - groupLimits.unusedMs;
    const unused = this.all.find(({ usedAtMs }) => usedAtMs < unusedSinceMs);
    return unused !== undefined && this.#groups.delete(unused.name);
  }

  /** Records the progress of a group that this keeper coordinates, and tells the other keepers. */
  advance(name: string, position: Position): void {
    if (!this.merge({ name, position, usedAtMs: this.#clock.now() })) return;
    const group = this.#groups.get(name);
    if (group !== undefined) for (const listener of [...this.#listeners]) listener(group);
  }

  /** Takes the later offset of each producer, and stores the result. Returns true if any offset is new. */
  merge({ name, position, usedAtMs }: GroupPosition): boolean {
    if (!this.hasRoomFor(name)) return false;
    const known = this.#groups.get(name);
    const merged = new Map(known?.position);
    const later = [...position].filter(([producer, offset]) =>
      isAfter(offset, merged.get(producer)),
    );
    for (const [producer, offset] of later) merged.set(producer, offset);
    // A history forgets the oldest runs too, so nothing is left of these producers that could be repeated.
    const byAge = merged.size > producerRunsMax ? [...merged] : [];
    byAge.sort(([, a], [, b]) => compareOffsets(b, a));
    for (const [producer] of byAge.slice(producerRunsMax)) merged.delete(producer);
    const lastUseMs = Math.max(known?.usedAtMs ?? 0, Math.min(usedAtMs, this.#clock.now()));
    this.#groups.set(name, { name, position: merged, usedAtMs: lastUseMs });
    const isNews = later.some(([producer]) => merged.has(producer));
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
        const groups = this.all.map((group) => ({ ...group, position: [...group.position] }));
        await storage.writeGroups(msgpackCodec.encode({ keepers: [...this.keepers], groups }));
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

function isAfter(offset: Offset, known: Offset | undefined): boolean {
  return known === undefined || compareOffsets(offset, known) > 0;
}
