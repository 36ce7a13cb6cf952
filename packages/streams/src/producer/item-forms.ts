import { type Translation, translateFrames } from "../define-stream.ts";
import { itemOfTraced } from "../item-trace.ts";
import type { EncodedBatch } from "./outgoing-queue.ts";

/** Converts a producer's batches for consumers that get its items in an earlier version. */
export class ItemForms {
  readonly #translation: Translation;
  readonly #hasTraces: boolean;
  /**
   * The last batch, and its translations by version. Many consumers may need the same translation.
   */
  #batch: EncodedBatch | undefined;
  readonly #translated = new Map<number, EncodedBatch>();

  /**
   * @param hasTraces - True if the producer's items have trace contexts. See `item-trace.ts`.
   */
  constructor(translation: Translation, hasTraces: boolean) {
    this.#translation = translation;
    this.#hasTraces = hasTraces;
  }

  /** Converts a batch to a version, and removes its trace contexts. */
  translate(batch: EncodedBatch, version: number): EncodedBatch {
    if (batch !== this.#batch) this.#translated.clear();
    this.#batch = batch;
    const known = this.#translated.get(version);
    if (known !== undefined) return known;
    const translate = (item: Uint8Array): Uint8Array => {
      const plain = this.#hasTraces ? itemOfTraced(item) : item;
      return this.#translation.translate(plain, version);
    };
    const frames = translateFrames({ translate }, batch.frames, version);
    const translated = { frames, items: batch.items };
    this.#translated.set(version, translated);
    return translated;
  }
}
