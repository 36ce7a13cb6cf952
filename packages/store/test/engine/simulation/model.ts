// What the documentation promises about sizes, limits and eviction, written without looking at how the store does it.

/** A map as the model knows it. */
export interface ModelMap {
  /** The size of its two records in the inventory, in bytes. */
  readonly inventoryBytes: number;
  readonly limit: { entries?: number; bytes?: number; whenFull?: "evict" };
  /** Its entries, the one that was written longest ago first. */
  readonly entries: Map<string, ModelEntry>;
}

/** An entry. `keyBytes` and `valueBytes` are its encoded sizes. */
interface ModelEntry {
  readonly keyBytes: number;
  readonly valueBytes: number;
  readonly hasTtl: boolean;
}

/** One change of an atomic write. Without an entry it is a deletion. */
export interface Edit {
  readonly map: string;
  readonly key: string;
  readonly entry?: ModelEntry;
}

/** What a write must do. */
export type Verdict = { readonly evicted: readonly string[] } | "key-space" | "collection-limit";

/** The overhead of a record on disk, in bytes. */
const overheadBytes = 64;

/** The maps of a key space, and its quota. */
export class Model {
  maps = new Map<string, ModelMap>();
  quotaBytes = 0;

  get usedBytes(): number {
    let bytes = 0;
    for (const { inventoryBytes, limit, entries } of this.maps.values()) {
      bytes += inventoryBytes + 2 * overheadBytes;
      for (const { keyBytes, valueBytes, hasTtl } of entries.values()) {
        const records = 1 + Number(hasTtl) + Number(limit.whenFull === "evict");
        bytes += valueBytes + records * (keyBytes + overheadBytes);
      }
    }
    return bytes;
  }

  map(name: string): ModelMap {
    const map = this.maps.get(name);
    if (map === undefined) throw new Error(`no map ${name}`);
    return map;
  }

  /** Applies an atomic write, unless it must be refused. Its keys are different, and sorted. */
  write(edits: readonly Edit[]): Verdict {
    const before = structuredClone(this.maps);
    const verdict = this.#apply(edits, before);
    if (typeof verdict === "string") this.maps = before;
    return verdict;
  }

  #apply(edits: readonly Edit[], before: Model["maps"]): Verdict {
    const usedBefore = this.usedBytes;
    const isTooFull = () => this.usedBytes > Math.max(usedBefore, this.quotaBytes);
    for (const { map, key, entry } of edits) {
      const { limit, entries } = this.map(map);
      entries.delete(key);
      if (entry === undefined) continue;
      entries.set(key, entry);
      const isLargerThanCache = entry.keyBytes + entry.valueBytes > (limit.bytes ?? Infinity);
      if (limit.whenFull === "evict" && isLargerThanCache) return "collection-limit";
    }
    const evicted: string[] = [];
    for (const name of new Set(edits.map(({ map }) => map))) {
      const map = this.map(name);
      const isOver = (measure: "entries" | "bytes") =>
        sizeOf(map)[measure] > (map.limit[measure] ?? Infinity);
      if (map.limit.whenFull !== "evict") {
        const former = sizeOf(before.get(name) ?? map);
        for (const measure of ["entries", "bytes"] as const) {
          if (isOver(measure) && sizeOf(map)[measure] > former[measure]) return "collection-limit";
        }
        continue;
      }
      for (const key of map.entries.keys()) {
        const isOwn = edits.some((edit) => edit.map === name && edit.key === key);
        if (!isOver("entries") && !isOver("bytes") && (isOwn || !isTooFull())) break;
        map.entries.delete(key);
        evicted.push(key);
      }
    }
    return isTooFull() ? "key-space" : { evicted };
  }
}

function sizeOf({ entries }: ModelMap): { entries: number; bytes: number } {
  const sizes = [...entries.values()].map(({ keyBytes, valueBytes }) => keyBytes + valueBytes);
  return { entries: entries.size, bytes: sizes.reduce((sum, bytes) => sum + bytes, 0) };
}
