import { type Translation, translateFrames } from "../define-stream.ts";
import { itemOfTraced } from "../item-trace.ts";
import type { EncodedPack } from "./outgoing-queue.ts";

/** Converts a producer's packs for consumers that get its items in an earlier version. */
export class ItemForms {
  readonly #translation: Translation;
  readonly #hasTraces: boolean;
  /**
   * The last pack, and its translations by version. Many consumers may need the same translation.
   */
  #pack: EncodedPack | undefined;
  readonly #translated = new Map<number, EncodedPack>();

  /**
   * @param hasTraces - True if the producer's items have trace contexts. See `item-trace.ts`.
   */
  constructor(translation: Translation, hasTraces: boolean) {
    this.#translation = translation;
    this.#hasTraces = hasTraces;
  }

  /** Converts a pack to a version, and removes its trace contexts. */
  translate(pack: EncodedPack, version: number): EncodedPack {
    if (pack !== this.#pack) this.#translated.clear();
    this.#pack = pack;
    const known = this.#translated.get(version);
    if (known !== undefined) return known;
    const translate = (item: Uint8Array): Uint8Array => {
      const plain = this.#hasTraces ? itemOfTraced(item) : item;
      return this.#translation.translate(plain, version);
    };
    const frames = translateFrames({ translate }, pack.frames, version);
    const translated = { frames, items: pack.items };
    this.#translated.set(version, translated);
    return translated;
  }
}
