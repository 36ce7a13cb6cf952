import { backoffMs, isMosaikError, pageEntriesMax, sleep } from "mosaik/internal/adapters";
import { staleKeysMax, staleRetryBackoff } from "../config.ts";
import type { StoreNode } from "../stores/open.ts";

/** The key of an entry in the map of a Keyv store. */
export type EntryKey = [namespace: string, key: string];

/** Says that the stored value of a key must not be served. */
export interface StaleMark {
  readonly key: EntryKey;
  /** The number of the latest write of the key that has failed. */
  readonly write: number;
  /** True if a caller waits for the deletion, which later writes must then not put off. */
  readonly isAwaited: boolean;
  /** Resolves when the mark is removed. */
  readonly removed: PromiseWithResolvers<void>;
}

type DeleteKeys = (keys: EntryKey[]) => Promise<unknown>;

const byNode = new WeakMap<StoreNode["data"], Map<string, StaleKeys>>();

/**
 * The keys whose values a failed call was to replace or delete. They are deleted as soon as the data nodes allow it,
 * and until then this node treats them as missing. A key is left alone while a later write of this node may still
 * replace its value, because the deletion would come after that write.
 */
export class StaleKeys {
  readonly #context: StoreNode["data"]["client"]["context"];
  readonly #deleteKeys: DeleteKeys;
  readonly #marks = new Map<string, StaleMark>();
  /** The number of the latest write of each key, until that write has ended. */
  readonly #writing = new Map<string, number>();
  #writes = 0;
  #isDeleting = false;

  /** The stale keys of a map, which all stores of a node share. */
  static of({ data }: StoreNode, name: string, deleteKeys: DeleteKeys): StaleKeys {
    const byName = byNode.get(data) ?? new Map<string, StaleKeys>();
    const stale = byName.get(name) ?? new StaleKeys(data, deleteKeys);
    byNode.set(data, byName.set(name, stale));
    return stale;
  }

  private constructor(data: StoreNode["data"], deleteKeys: DeleteKeys) {
    this.#context = data.client.context;
    this.#deleteKeys = deleteKeys;
  }

  markOf(key: EntryKey): StaleMark | undefined {
    return this.#marks.size === 0 ? undefined : this.#marks.get(idOf(key));
  }

  /** Returns a test for the keys that are stale now. */
  snapshot(): (key: EntryKey) => boolean {
    const ids = new Set(this.#marks.keys());
    return (key) => ids.has(idOf(key));
  }

  /** Notes that a write begins, and returns its number. It must be ended with {@link succeed} or {@link fail}. */
  begin(keys: readonly EntryKey[]): number {
    const write = ++this.#writes;
    for (const key of keys) this.#writing.set(idOf(key), write);
    return write;
  }

  /** Removes the mark that an earlier write of the key has left. */
  succeed(key: EntryKey, write: number): void {
    this.#end(key, write);
    const mark = this.markOf(key);
    if (mark !== undefined && mark.write < write) this.#remove(mark);
  }

  /** Marks a key, and has it deleted. Returns `undefined` if too many keys are marked already. */
  fail(key: EntryKey, write: number, isAwaited: boolean): StaleMark | undefined {
    this.#end(key, write);
    const earlier = this.markOf(key);
    if (earlier === undefined && this.#marks.size >= staleKeysMax) return undefined;
    // It is a new mark, because a deletion that is under way may come before the value that is stale now.
    const mark = {
      key,
      write: Math.max(write, earlier?.write ?? 0),
      isAwaited: isAwaited || earlier?.isAwaited === true,
      removed: earlier?.removed ?? Promise.withResolvers<void>(),
    };
    this.#marks.set(idOf(key), mark);
    if (!this.#isDeleting) void this.#deleteAll();
    return mark;
  }

  #end(key: EntryKey, write: number): void {
    const id = idOf(key);
    if (this.#writing.get(id) === write) this.#writing.delete(id);
  }

  /** A newer mark of the same key stays. */
  #remove(mark: StaleMark): void {
    if (this.markOf(mark.key) !== mark) return;
    this.#marks.delete(idOf(mark.key));
    mark.removed.resolve();
  }

  async #deleteAll(): Promise<void> {
    const { clock, random } = this.#context;
    this.#isDeleting = true;
    for (let failures = 0; this.#marks.size > 0; ) {
      const marks = [...this.#marks]
        .filter(([id, { isAwaited }]) => isAwaited || !this.#writing.has(id))
        .slice(0, pageEntriesMax)
        .map(([, mark]) => mark);
      if (marks.length === 0) {
        await sleep(clock, staleRetryBackoff.firstMs);
        continue;
      }
      try {
        await this.#deleteKeys(marks.map(({ key }) => key));
        for (const mark of marks) this.#remove(mark);
        failures = 0;
      } catch (error) {
        if (isMosaikError(error, "CLOSED")) break;
        // A node that may only read can delete nothing, and would hide the values of the writers for good.
        if (isMosaikError(error, "NOT_ALLOWED", "grant")) {
          for (const mark of marks) this.#remove(mark);
          continue;
        }
        await sleep(clock, backoffMs(staleRetryBackoff, ++failures, random));
      }
    }
    this.#isDeleting = false;
  }
}

function idOf(key: EntryKey): string {
  return JSON.stringify(key);
}
