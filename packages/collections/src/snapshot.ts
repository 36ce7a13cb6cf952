import { digest, MosaikError } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import { snapshotChunkBytes } from "./config.ts";
import { RefusedChange } from "./errors.ts";
import { formatFingerprint } from "./fingerprint.ts";
import type { CollectionMachines, Machine, SavedItem } from "./machine.ts";
import { approximateBytes } from "./values.ts";

const format = 1;

/**
 * Encodes a captured state as chunks: a header with the version and size of each collection, the items, and a
 * hash. Equal states have equal chunks.
 */
export function* snapshotChunks({ machines, versions }: CollectionMachines): Generator<Uint8Array> {
  const sizes = machines.map(({ size }, at) => [versions[at] ?? 0, size]);
  yield msgpackCodec.encode([format, sizes]);
  for (const [collection, machine] of machines.entries()) {
    let items: SavedItem[] = [];
    let bytes = 0;
    for (const item of machine.save()) {
      items.push(item);
      bytes += approximateBytes(item);
      if (bytes < snapshotChunkBytes) continue;
      yield msgpackCodec.encode([collection, items]);
      items = [];
      bytes = 0;
    }
    if (items.length > 0) yield msgpackCodec.encode([collection, items]);
  }
  yield msgpackCodec.encode(["end", [sealOf(sizes, machines)]]);
}

/** A hash of the versions, sizes and contents of all collections. */
function sealOf(
  sizes: readonly (readonly (number | undefined)[])[],
  machines: readonly Machine<unknown>[],
): string {
  const fingerprints = machines.map(({ fingerprint }) => formatFingerprint(fingerprint));
  return digest("mosaik/collection-snapshot", JSON.stringify([sizes, fingerprints]));
}

/** Reads chunks into empty machines. */
export class SnapshotReader {
  readonly #into: Pick<CollectionMachines, "machines">;
  #head: readonly (readonly [version: number, size: number])[] | undefined;
  #ended = false;

  constructor(into: Pick<CollectionMachines, "machines">) {
    this.#into = into;
  }

  /**
   * Reads the next chunk. Returns the versions of the collections when the snapshot is complete.
   */
  take(chunk: Uint8Array): readonly number[] | "more" | "corrupt" {
    const decoded = msgpackCodec.decode(chunk);
    if (!decoded.ok || !Array.isArray(decoded.value)) return "corrupt";
    const [first, second] = decoded.value;
    if (!Array.isArray(second) || this.#ended) return "corrupt";
    if (this.#head === undefined) return this.#begin(first, second);
    if (first === "end") return this.#finish(this.#head, second);
    const machine = this.#into.machines[Number(first)];
    return machine === undefined ? "corrupt" : loadAll(machine, second);
  }

  #begin(version: unknown, sizes: readonly unknown[]): "more" | "corrupt" {
    if (Number.isSafeInteger(version) && version !== format) {
      // The hash comes last, so a later format cannot be told from a changed byte here.
      const message = `the snapshot of a collection has format ${version}, and this release reads format ${format}: it is damaged, or a later release wrote it`;
      throw new MosaikError("CORRUPT_DATA", message);
    }
    if (version !== format || sizes.length !== this.#into.machines.length) return "corrupt";
    if (!sizes.every(isPair)) return "corrupt";
    this.#head = sizes;
    return "more";
  }

  #finish(
    head: readonly (readonly [version: number, size: number])[],
    [seal]: readonly unknown[],
  ): readonly number[] | "corrupt" {
    const { machines } = this.#into;
    this.#ended = true;
    const isComplete = machines.every(({ size }, at) => size === head[at]?.[1]);
    return isComplete && seal === sealOf(head, machines)
      ? head.map(([version]) => version)
      : "corrupt";
  }
}

function loadAll(machine: Machine<unknown>, items: readonly unknown[]): "more" | "corrupt" {
  try {
    for (const item of items) machine.load(Array.isArray(item) ? item : []);
    return "more";
  } catch (error) {
    if (error instanceof RefusedChange) return "corrupt";
    throw error;
  }
}

function isPair(value: unknown): value is readonly [number, number] {
  return Array.isArray(value) && value.length === 2 && value.every(Number.isSafeInteger);
}
