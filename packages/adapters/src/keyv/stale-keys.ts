import { backoffMs, isMosaikError, sleep } from "@mosaik/primitives";
import { pageEntriesMax } from "@mosaik/store";
import { staleKeysMax, staleRetryBackoff } from "../config.ts";
import type { StoreNode } from "../stores/open.ts";

/** The key of an entry in the map of a Keyv store. */
export type EntryKey = [namespace: string, key: string];

/** Says that the stored value of a key must not be served. */
export interface StaleMark {
  readonly key: EntryKey;
  /** Resolves when the mark is removed. */
  readonly removed: PromiseWithResolvers<void>;
}

type DeleteKeys = (keys: EntryKey[]) => Promise<unknown>;

const byNode = new WeakMap<StoreNode["data"], Map<string, StaleKeys>>();

/**
 * The keys whose values a failed call was to replace or delete. They are deleted as soon as the data nodes allow it,
 * and until then this node treats them as missing.
 */
export class StaleKeys {
  readonly #context: StoreNode["data"]["client"]["context"];
  readonly #deleteKeys: DeleteKeys;
  readonly #marks = new Map<string, StaleMark>();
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

  /** Marks a key, and has it deleted. Returns `undefined` if too many keys are marked already. */
  add(key: EntryKey): StaleMark | undefined {
    const earlier = this.markOf(key);
    if (earlier === undefined && this.#marks.size >= staleKeysMax) return undefined;
    // It is a new mark, because a deletion that is under way may come before the value that is stale now.
    const mark = { key, removed: earlier?.removed ?? Promise.withResolvers<void>() };
    this.#marks.set(idOf(key), mark);
    if (!this.#isDeleting) void this.#deleteAll();
    return mark;
  }

  /** Removes a mark after a write that began later has succeeded. A newer mark of the same key stays. */
  remove(mark: StaleMark | undefined): void {
    if (mark === undefined || this.markOf(mark.key) !== mark) return;
    this.#marks.delete(idOf(mark.key));
    mark.removed.resolve();
  }

  async #deleteAll(): Promise<void> {
    const { clock, random } = this.#context;
    this.#isDeleting = true;
    for (let failures = 0; this.#marks.size > 0; ) {
      const marks = [...this.#marks.values()].slice(0, pageEntriesMax);
      try {
        await this.#deleteKeys(marks.map(({ key }) => key));
        for (const mark of marks) this.remove(mark);
        failures = 0;
      } catch (error) {
        if (isMosaikError(error, "CLOSED")) break;
        // A node that may only read can delete nothing, and would hide the values of the writers for good.
        if (isMosaikError(error, "NOT_ALLOWED", "grant")) {
          for (const mark of marks) this.remove(mark);
          continue;
        }
        PLANTED: if (globalThis.plantedBug === "gives-up-deleting") return;
        await sleep(clock, backoffMs(staleRetryBackoff, ++failures, random));
      }
    }
    this.#isDeleting = false;
  }
}

function idOf(key: EntryKey): string {
  return JSON.stringify(key);
}
