import { holes } from "./cursor.ts";
import { Tag } from "./format.ts";

const float = new DataView(new ArrayBuffer(8));

/** A running hash of 53 bits that depends on order. It detects accidents, not attacks. */
export class Digest {
  #low = 0x243f6a88;
  #high = 0x13198a2e;
  /** How many words were added, which measures the work. */
  words = 0;

  /** Adds an integer of 32 bits. */
  word(word: number): this {
    const low = Math.imul(this.#low ^ word, 0x9e3779b1);
    const high = Math.imul(this.#high ^ low ^ (low >>> 15), 0x85ebca6b);
    this.#high = high ^ (high >>> 13);
    this.#low = (low + this.#high) | 0;
    this.words++;
    return this;
  }

  /** Adds the result of another digest. */
  hash(hash: number): this {
    return this.word(Tag.reference)
      .word(hash | 0)
      .word((hash / 2 ** 32) | 0);
  }

  /** Adds an item that is not an object. */
  primitive(item: unknown): this {
    if (typeof item === "string") return this.word(Tag.string).#text(item);
    if (typeof item === "number") {
      if (Number.isNaN(item)) return this.word(Tag.nan);
      float.setFloat64(0, item);
      return this.word(Tag.float).word(float.getInt32(0)).word(float.getInt32(4));
    }
    if (typeof item === "bigint") return this.word(Tag.bigint).#text(item.toString(16));
    if (typeof item === "boolean") return this.word(item ? Tag.true : Tag.false);
    if (item === holes) return this.word(Tag.holes);
    return this.word(item === null ? Tag.null : Tag.undefined);
  }

  finish(): number {
    this.word(Tag.end);
    return (this.#high >>> 11) * 2 ** 32 + (this.#low >>> 0);
  }

  #text(text: string): this {
    this.word(text.length);
    for (let at = 1; at < text.length; at += 2)
      this.word(text.charCodeAt(at - 1) | (text.charCodeAt(at) << 16));
    return text.length % 2 === 1 ? this.word(text.charCodeAt(text.length - 1)) : this;
  }
}
