import { bookkeepingBytes, changeLogBytesMax } from "../config.ts";
import type { Entry } from "../table.ts";
import type { Change } from "../wire.ts";
import type { StoredCollection } from "./store.ts";

/** The heap that the objects of an entry need: the entry, its typed array and its buffer. */
const entryObjectBytes = 250;

/** A change with its collection, and with the entry that it replaced. */
export interface LoggedChange {
  readonly collection: StoredCollection;
  readonly change: Change;
  readonly before: Entry | undefined;
}

/**
 * The most recent changes of the key space, in the order of their versions. Watches resume from it, and transactions
 * use it to read an earlier version. It is not replicated: each data node remembers what it has applied itself.
 */
export class ChangeLog {
  #changes: (LoggedChange | undefined)[] = [];
  /** The index of the oldest change. The slots before it are empty, and are cut off from time to time. */
  #first = 0;
  #bytes = 0;
  #completeAfter = 0;

  /** The version of the last change, or of the last reset if there is none. */
  get latest(): number {
    return this.#changes.at(-1)?.change.version ?? this.#completeAfter;
  }

  /** Whether the log has every change after a version. */
  covers(version: number): boolean {
    return version >= this.#completeAfter;
  }

  /** Forgets all changes. The next change will be later than `version`. */
  reset(version: number): void {
    this.#changes = [];
    this.#first = 0;
    this.#bytes = 0;
    this.#completeAfter = version;
  }

  append(logged: LoggedChange): void {
    this.#changes.push(logged);
    this.#bytes += bytesOf(logged);
    while (this.#bytes > changeLogBytesMax) {
      const oldest = this.#changes[this.#first];
      if (oldest === undefined) break;
      this.#changes[this.#first++] = undefined;
      this.#bytes -= bytesOf(oldest);
      this.#completeAfter = oldest.change.version;
    }
    if (this.#first * 2 > this.#changes.length) {
      this.#changes = this.#changes.slice(this.#first);
      this.#first = 0;
    }
  }

  /** The changes after a version that the log {@link covers}, oldest first. */
  *after(version: number): Generator<LoggedChange> {
    // Most reads are at the present version, and need no search.
    if ((this.#changes.at(-1)?.change.version ?? 0) <= version) return;
    let low = this.#first;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#changes[middle]?.change.version ?? 0) <= version) low = middle + 1;
      else high = middle;
    }
    for (let logged = this.#changes[low]; logged !== undefined; logged = this.#changes[++low]) {
      yield logged;
    }
  }
}

/** The size of a change in a message. */
export function changeBytes(change: Change): number {
  if (change.kind === "cleared") return 32;
  return 32 + 2 * change.key.length + (change.kind === "put" ? change.entry.value.byteLength : 0);
}

function bytesOf({ change, before }: LoggedChange): number {
  const entries = Number(change.kind === "put") + Number(before !== undefined);
  const overheadBytes = bookkeepingBytes + entries * entryObjectBytes;
  return overheadBytes + changeBytes(change) + (before?.value.byteLength ?? 0);
}
