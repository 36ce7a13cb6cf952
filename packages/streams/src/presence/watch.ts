import { changeStream, equalBytes, onAbort } from "@mosaik/primitives/internal";
import type { PresenceEntry, PresenceEvent, PresenceWatch } from "./presence.ts";
import type { EntryReader, HeldEntry } from "./replica.ts";

/** What a watch needs from the replica that it reads. */
export interface WatchedEntries<Metadata> {
  /** The entries that match now. */
  held(): HeldEntry[];
  /** Decodes an entry. `undefined` if its metadata does not fit the schema. */
  decode(held: HeldEntry): PresenceEntry<Metadata> | undefined;
  /** Called once, when the watch ends. */
  release(): void;
}

/** What the loop last heard of an entry, and what is true now. `undefined` stands for absent. */
interface Difference {
  readonly told: HeldEntry | undefined;
  current: HeldEntry | undefined;
}

/**
 * A watch. Instead of a queue of events, it keeps the difference between what its loop has been told and what the replica
 * holds. That needs at most one record for each entry on either side, however slow the loop is.
 */
export class EntryWatch<Metadata> implements PresenceWatch<Metadata>, EntryReader {
  readonly #source: WatchedEntries<Metadata>;
  /** By entry, in the order in which they first changed. */
  readonly #differences = new Map<string, Difference>();
  #changed: PromiseWithResolvers<void> | undefined;
  #isEnded = false;

  constructor(source: WatchedEntries<Metadata>) {
    this.#source = source;
  }

  entries(): PresenceEntry<Metadata>[] {
    if (this.#isEnded) return [];
    return this.#source.held().flatMap((held) => this.#source.decode(held) ?? []);
  }

  change(id: string, before: HeldEntry | undefined, after: HeldEntry | undefined): void {
    const difference = this.#differences.get(id) ?? { told: before, current: after };
    difference.current = after;
    if (isSame(difference.told, after)) this.#differences.delete(id);
    else this.#differences.set(id, difference);
    this.#wake();
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#differences.clear();
    this.#source.release();
    this.#wake();
  }

  async close(): Promise<void> {
    this.end();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  [Symbol.asyncIterator](): AsyncIterator<PresenceEvent<Metadata>, undefined> {
    return changeStream((ended) => {
      onAbort(ended, () => this.end());
      return this.#events();
    });
  }

  async *#events(): AsyncGenerator<PresenceEvent<Metadata>, undefined> {
    while (true) {
      // The iterator of a map also visits what is added while the loop's body runs.
      for (const [id, difference] of this.#differences) {
        this.#differences.delete(id);
        const event = this.#eventOf(difference);
        if (event !== undefined) yield event;
      }
      if (this.#isEnded) return undefined;
      this.#changed ??= Promise.withResolvers();
      await this.#changed.promise;
    }
  }

  /** An entry that cannot be decoded counts as absent. */
  #eventOf({ told, current }: Difference): PresenceEvent<Metadata> | undefined {
    const previous = told && this.#source.decode(told);
    const entry = current && this.#source.decode(current);
    if (entry === undefined) return previous && { kind: "leave", entry: previous };
    return previous === undefined ? { kind: "join", entry } : { kind: "update", entry, previous };
  }

  #wake(): void {
    this.#changed?.resolve();
    this.#changed = undefined;
  }
}

function isSame(a: HeldEntry | undefined, b: HeldEntry | undefined): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a.metadata, b.metadata);
}
