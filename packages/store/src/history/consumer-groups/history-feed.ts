import type { PeerPredicate } from "@mosaik/discovery";
import type { Timer } from "@mosaik/primitives";
import type { StreamIdentity } from "@mosaik/streams";
import { type GroupFeed, isDefinition, type KeptGroup } from "@mosaik/streams/advanced";
import { framesCost } from "@mosaik/transport/advanced";
import { groupLimits, type HistoryEnvironment } from "../config.ts";
import { firstRunOf, type Position, type RunOffset, reaches } from "../position.ts";
import { ReplayReader } from "../replay/replay-reader.ts";
import type { RetainedRun } from "../retention/retained-blocks.ts";
import type { GroupPositions } from "./group-positions.ts";

/** What the feeds of all groups of a stream share. */
export interface FeedingKeeper {
  readonly environment: HistoryEnvironment;
  readonly definition: StreamIdentity;
  readonly positions: GroupPositions;
  /** The other nodes whose histories are trusted; `undefined` for all. */
  readonly servers: PeerPredicate | undefined;
  /** How long to wait for a keeper that is away or silent, in milliseconds. */
  readonly absentKeeperMs: number;
}

/** Reads the retained items for one consumer group, from its position on, and advances that position. */
export class HistoryFeed implements GroupFeed {
  readonly group: KeptGroup;
  readonly #keeper: FeedingKeeper;
  readonly #onClose: () => void;
  #reader: ReplayReader | undefined;
  /** Calls that return credit to the histories. They wait while the group has enough items. */
  #credits: (() => void)[] = [];
  /**
   * The offsets at which the reader left earlier runs. Each is saved once the group has finished
   * the run's items.
   */
  #left: RunOffset[] = [];
  #saveTimer: Timer | undefined;
  #isClosed = false;

  constructor(keeper: FeedingKeeper, group: KeptGroup, onClose: () => void) {
    this.#keeper = keeper;
    this.group = group;
    this.#onClose = onClose;
  }

  /** True if it has started, and may have unfinished items before a position. */
  isBehind(position: Position): boolean {
    return this.#reader !== undefined && !reaches(this.#position ?? new Map(), position);
  }

  /**
   * The group's progress at this keeper. It is `undefined` before the start, and while a gap has
   * not been acknowledged.
   */
  get #position(): Position | undefined {
    const unfinished = this.group.unfinished();
    if (this.#reader === undefined || unfinished === undefined) return undefined;
    return new Map([...this.#reader.position, ...unfinished]);
  }

  /** Starts to read at the position that the group has now. */
  start(): void {
    if (this.#isClosed) return;
    const { environment, definition, positions, servers, absentKeeperMs } = this.#keeper;
    const offsets = positions.get(this.group.name);
    const byProducer = Map.groupBy(offsets, ({ producer }) => producer);
    const firstRun = firstRunOf(offsets);
    this.#reader = new ReplayReader({
      environment,
      definition,
      alsoReads: isDefinition(definition) ? [...definition.previous.keys()] : [],
      start: (producer) => {
        const left = byProducer.get(producer) ?? [];
        const offset = left.at(-1);
        if (offset === undefined) return { kind: "first" };
        return { kind: "at", offset, earlier: { firstRun, left } };
      },
      producers: undefined,
      servers,
      own: true,
      readsOwnHistory: true,
      historyOnly: { expectedServers: positions.keepers },
      sinceMs: undefined,
      gapTimeoutMs: absentKeeperMs,
      subscribesFirst: false,
      windowBytes: groupLimits.windowBytes,
      listener: {
        onItems: ({ producer, incarnation = "", sequence, acknowledge }, batch) => {
          const { frames, items, version = definition.version } = batch;
          this.#credits.push(() => acknowledge(framesCost(frames, items)));
          this.group.push({ producer, incarnation, version }, sequence, frames);
          this.onProgress();
        },
        onGap: (producer, { incarnation, from, to, reason }, haveAllAnswered) => {
          if (reason === "restart" || reason === "late") {
            this.#left.push({ producer, incarnation, sequence: to ?? from });
          }
          if (to !== undefined) this.group.lose(producer, to - from);
          else if (
            !haveAllAnswered ||
            !positions.isEnd({ producer, incarnation, sequence: from })
          ) {
            this.group.lose(producer, undefined);
          }
          this.onProgress();
        },
        onLiveChanged: () => {},
      },
    });
  }

  /** Tells the feed what the history of this node has now, so that new items need no polling. */
  onRetained(runs: readonly RetainedRun[]): void {
    this.#reader?.reportOwn(runs);
  }

  /** Checks again which keepers exist. */
  review(): void {
    this.#reader?.review();
  }

  onProgress(): void {
    if (this.#isClosed) return;
    if (this.#credits.length > 0 && this.group.wantsItems) {
      for (const credit of this.#credits.splice(0)) credit();
    }
    const { clock } = this.#keeper.environment.context;
    this.#saveTimer ??= clock.after(groupLimits.saveIntervalMs, () => {
      this.#saveTimer = undefined;
      this.#save();
    });
  }

  onLeave(): void {
    this.#save(); // the members may be on their way to another keeper, which needs the position now
  }

  close(): void {
    this.#isClosed = true;
    this.#saveTimer?.cancel();
    this.#save();
    this.#reader?.close();
    this.#onClose();
  }

  #save(): void {
    const position = this.#position;
    if (position === undefined) return;
    const isFinished = ({ producer, incarnation }: RunOffset): boolean =>
      incarnation < (position.get(producer)?.incarnation ?? "");
    const current = [...position].map(([producer, offset]) => ({ ...offset, producer }));
    const offsets = [...this.#left.filter(isFinished), ...current];
    this.#left = this.#left.filter((offset) => !isFinished(offset));
    this.#keeper.positions.advance(this.group.name, offsets);
  }
}
