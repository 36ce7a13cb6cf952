import { invariant } from "@mosaik/primitives/internal";
import type { Outgoing, Persist } from "./effects.ts";
import type { HardState, Log, SnapshotMeta } from "./log.ts";

interface InFlight {
  readonly sequence: number;
  readonly generation: number;
  /** Start of the write. */
  readonly sinceMs: number;
  lastIndex: number;
}

interface HeldMessage {
  readonly generation: number;
  readonly outgoing: Outgoing;
}

/**
 * Orders writes and messages. A message that depends on a write is held until that write is durable
 * (R4).
 *
 * 1. One batch is in flight at a time. Later changes form the next batch (group commit).
 * 2. Every change has a generation, and a message waits until its generation is durable.
 * 3. `durableIndex` is the last position that is durable with its current content.
 */
export class DurabilityTracker {
  readonly #log: Log;
  #generation = 0;
  #hardGeneration = 0;
  #durable = 0;
  #sequence = 0;
  #unsavedFrom: number;
  #truncateFrom: number | undefined;
  #snapshot: SnapshotMeta | undefined;
  #compactTo: number | undefined;
  #lazy = false;
  #inFlight: InFlight | undefined;
  #held: HeldMessage[] = [];
  #durableIndex: number;

  /** Starts with a log that is already durable. */
  constructor(log: Log) {
    this.#log = log;
    this.#unsavedFrom = log.lastIndex + 1;
    this.#durableIndex = log.lastIndex;
  }

  /** The last position that is durable with its present content. */
  get durableIndex(): number {
    return this.#durableIndex;
  }

  /** The generation of the last change. */
  get generation(): number {
    return this.#generation;
  }

  /** The generation of the last change of the hard state. */
  get hardGeneration(): number {
    return this.#hardGeneration;
  }

  isDurable(generation: number): boolean {
    return generation <= this.#durable;
  }

  /** True while a change of the hard state, such as a term or a vote, is not durable yet. */
  get isSavingHardState(): boolean {
    return !this.isDurable(this.#hardGeneration);
  }

  /** Records a change of the hard state. */
  hardChanged(): void {
    this.#hardGeneration = ++this.#generation;
  }

  /** Records entries appended to the log. */
  appended(): void {
    this.#generation++;
  }

  /** Records a truncation of the log from an index on. */
  truncated(from: number): void {
    this.#generation++;
    if (from < this.#unsavedFrom) {
      this.#truncateFrom = Math.min(this.#truncateFrom ?? from, from);
      this.#unsavedFrom = from;
    }
    // The disk still has the old entries at these positions, or is about to write them. They must
    // not count as copies of the entries that will replace them (R4).
    this.#durableIndex = Math.min(this.#durableIndex, from - 1);
    if (this.#inFlight) this.#inFlight.lastIndex = Math.min(this.#inFlight.lastIndex, from - 1);
  }

  /** Records that a snapshot replaced the log. */
  installed(meta: SnapshotMeta): void {
    this.#generation++;
    this.#snapshot = meta;
    this.#truncateFrom = undefined;
    this.#compactTo = undefined;
    this.#unsavedFrom = meta.index + 1;
    // The old log is gone and the snapshot is not durable yet, so nothing counts as a copy for now.
    this.#durableIndex = 0;
    if (this.#inFlight) this.#inFlight.lastIndex = 0;
  }

  /** Records that entries up to an index may be removed; no message depends on it. */
  compacted(to: number): void {
    this.#compactTo = to;
    this.#lazy = true;
  }

  /** Requests that the commit index is written soon; no message depends on it. */
  commitMoved(): void {
    this.#lazy = true;
  }

  /** The next batch, if there are changes and no batch is in flight. */
  next(hard: () => HardState, nowMs: number): Persist | undefined {
    if (this.#inFlight || (this.#generation === this.#durable && !this.#lazy)) return undefined;
    const log = this.#log;
    const batch: Persist = {
      sequence: ++this.#sequence,
      hard: hard(),
      snapshot: this.#snapshot,
      truncateFrom: this.#truncateFrom,
      entries: log.range(this.#unsavedFrom, log.lastIndex),
      compactTo: this.#compactTo,
    };
    this.#inFlight = {
      sequence: this.#sequence,
      generation: this.#generation,
      sinceMs: nowMs,
      lastIndex: log.lastIndex,
    };
    this.#unsavedFrom = log.lastIndex + 1;
    this.#truncateFrom = undefined;
    this.#snapshot = undefined;
    this.#compactTo = undefined;
    this.#lazy = false;
    return batch;
  }

  /** Marks a batch as durable. */
  persisted(sequence: number): void {
    const batch = this.#inFlight;
    if (!batch || sequence < batch.sequence) return;
    invariant(sequence === batch.sequence, "batches are confirmed in order");
    this.#inFlight = undefined;
    this.#durable = batch.generation;
    this.#durableIndex = Math.max(this.#durableIndex, batch.lastIndex);
  }

  /** Time since the batch in flight was started, ms; 0 without one. */
  waitingMs(nowMs: number): number {
    return this.#inFlight ? nowMs - this.#inFlight.sinceMs : 0;
  }

  /** Sends a message once a generation is durable; adds it to `ready` now if it already is. */
  hold(generation: number, outgoing: Outgoing, ready: Outgoing[]): void {
    if (this.isDurable(generation)) ready.push(outgoing);
    else {
      const last = this.#held.at(-1);
      const isSaid = last?.generation === generation && replaces(last.outgoing, outgoing);
      if (isSaid) this.#held.pop(); // a repetition: limits the queue while a disk is slow
      this.#held.push({ generation, outgoing });
    }
  }

  /** Moves messages whose generation is durable into `ready`, in order. */
  release(ready: Outgoing[]): void {
    if (this.#held.length === 0) return;
    const waiting: HeldMessage[] = [];
    for (const held of this.#held) {
      if (this.isDurable(held.generation)) putOut(ready, held.outgoing);
      else waiting.push(held);
    }
    this.#held = waiting;
  }

  /** The whole state, with generations relative to the durable generation. */
  describe(): readonly unknown[] {
    const since = (generation: number): number => Math.max(0, generation - this.#durable);
    const flight = this.#inFlight;
    return [
      since(this.#generation),
      since(this.#hardGeneration),
      this.#unsavedFrom,
      this.#truncateFrom,
      this.#snapshot,
      this.#compactTo,
      this.#lazy,
      this.#durableIndex,
      flight && [since(flight.generation), flight.lastIndex],
      ...this.#describeHeld(flight?.generation ?? this.#durable),
    ];
  }

  /**
   * Describes the messages that wait for the batch in flight, and the messages that wait for later
   * batches. Each list is given as a set, except for its last message, which may still be replaced.
   */
  #describeHeld(generation: number): readonly unknown[] {
    const [soon, later]: [Outgoing[], Outgoing[]] = [[], []];
    for (const held of this.#held) {
      putOut(held.generation <= generation ? soon : later, held.outgoing);
    }
    return [soon, later].map((out) => {
      const texts = out.map((one) => JSON.stringify(one));
      return [texts.pop(), [...new Set(texts)].sort()];
    });
  }

  /** Drops all held messages, which are no longer true. */
  dropHeld(): void {
    this.#held = [];
  }
}

/** Adds a message, replacing the previous one if that is covered by it. */
function putOut(ready: Outgoing[], outgoing: Outgoing): void {
  if (replaces(ready.at(-1), outgoing)) ready[ready.length - 1] = outgoing;
  else ready.push(outgoing);
}

/**
 * True if a confirmation covers the previous confirmation, so that one reply per batch is enough.
 */
function replaces(before: Outgoing | undefined, next: Outgoing): boolean {
  if (before?.to !== next.to) return false;
  const [a, b] = [before.message, next.message];
  if (a.kind !== "append-reply" || b.kind !== "append-reply") return false;
  return a.accepted && b.accepted && a.term === b.term && a.index <= b.index;
}
