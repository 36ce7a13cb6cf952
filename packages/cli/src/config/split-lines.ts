/** A line of the input, without its line feed. */
export interface RawLine {
  /** It starts at 1, and counts empty lines too. */
  readonly number: number;
  readonly bytes: Uint8Array;
}

const lineFeed = 0x0a;

/**
 * Splits bytes at line feeds, and nowhere else. Time and memory are linear in the length of a line, however it is cut
 * into chunks.
 *
 * @param tooLong - makes the error for a line of more than `bytesMax`, which is thrown without waiting for its end.
 */
export async function* splitLines(
  chunks: AsyncIterable<Uint8Array>,
  bytesMax: number,
  tooLong: (number: number) => Error,
): AsyncGenerator<RawLine> {
  let number = 1;
  const begun = new GrowingBytes();
  for await (const chunk of chunks) {
    for (let start = 0; start < chunk.length; ) {
      const end = chunk.indexOf(lineFeed, start);
      let bytes = chunk.subarray(start, end < 0 ? chunk.length : end);
      if (begun.length + bytes.length > bytesMax) throw tooLong(number);
      if (end < 0 || begun.length > 0) begun.append(bytes);
      if (end < 0) break;
      if (begun.length > 0) bytes = begun.take();
      yield { number: number++, bytes };
      start = end + 1;
    }
  }
  if (begun.length > 0) yield { number, bytes: begun.take() };
}

/** Collects bytes in a buffer that doubles. A list of chunks would cost far more than its bytes if they are tiny. */
export class GrowingBytes {
  #buffer = new Uint8Array(0);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  append(bytes: Uint8Array): void {
    const length = this.#length + bytes.length;
    if (length > this.#buffer.length) {
      const larger = new Uint8Array(Math.max(length, 2 * this.#buffer.length));
      larger.set(this.#buffer.subarray(0, this.#length));
      this.#buffer = larger;
    }
    this.#buffer.set(bytes, this.#length);
    this.#length = length;
  }

  /** Hands over the bytes, and starts again without any. */
  take(): Uint8Array {
    const bytes = this.#buffer.subarray(0, this.#length);
    this.#buffer = new Uint8Array(0);
    this.#length = 0;
    return bytes;
  }
}
