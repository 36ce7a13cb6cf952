import { type Translation, translateFrames } from "../define-stream.ts";
import { itemOfTraced } from "../item-trace.ts";
import type { EncodedBatch } from "./outgoing-queue.ts";

/** Converts a producer's batches for consumers that get its items in another form. */
export class ItemForms {
  readonly #version: number;
  readonly #translation: Translation;
  readonly #hasTraces: boolean;
  /** The last batch, and its translations by version: many consumers may need the same one. */
  #batch: EncodedBatch | undefined;
  readonly #translated = new Map<number, EncodedBatch>();

  /** `version`: that of the producer. `hasTraces`: its items have trace contexts, see `item-trace.ts`. */
  constructor(version: number, translation: Translation, hasTraces: boolean) {
    this.#version = version;
    this.#translation = translation;
    this.#hasTraces = hasTraces;
  }

  /** A batch in a version, without trace contexts. */
  translate(batch: EncodedBatch, version: number): EncodedBatch {
    if (batch !== this.#batch) this.#translated.clear();
    this.#batch = batch;
    const known = this.#translated.get(version);
    if (known !== undefined) return known;
    const translate = (item: Uint8Array): Uint8Array => {
      const plain = this.#hasTraces ? itemOfTraced(item) : item;
      return version === this.#version ? plain : this.#translation.translate(plain, version);
    };
    const frames = translateFrames({ translate }, batch.frames, version);
    const translated = { frames, items: batch.items };
    this.#translated.set(version, translated);
    return translated;
  }
}
