import { hashText } from "@mosaik/primitives/internal";

/** A record of a trace. */
export interface TraceRecord {
  /** The time of the event, in virtual milliseconds. */
  readonly at: number;
  /** The kind of event, such as `data`, `open` or `partition`. */
  readonly kind: string;
  /** Where the event came from, or an empty string. */
  readonly from: string;
  /** Where the event went, or an empty string. */
  readonly to: string;
  /** The size of the event's payload, in bytes. */
  readonly bytes: number;
}

/** Options of a {@link Trace}. */
export interface TraceOptions {
  /** Returns the current time, in milliseconds. */
  now(): number;
  /** Called with every record. */
  readonly onRecord?: (record: TraceRecord) => void;
}

/**
 * A running hash of everything that happens in a run. The same seed gives the same hash. If two runs
 * have different hashes, something in them depends on more than the seed.
 */
export class Trace {
  readonly #options: TraceOptions;
  readonly #time = new Float64Array(1);
  readonly #timeBytes = new Uint8Array(this.#time.buffer);
  #low = 0xdeadbeef;
  #high = 0x41c6ce57;
  /** A cache of the hashes of strings, because all records use the same few strings. */
  readonly #texts = new Map<string, number>();

  constructor(options: TraceOptions) {
    this.#options = options;
  }

  /**
   * The hash of all records so far, as 14 hexadecimal digits. It is 53 bits of cyrb53, and not
   * cryptographically secure.
   */
  get hash(): string {
    const low = mix(this.#low) ^ remix(this.#high);
    const high = mix(this.#high) ^ remix(this.#low);
    return ((high & 0x1fffff) * 2 ** 32 + (low >>> 0)).toString(16).padStart(14, "0");
  }

  /**
   * Adds a record with the current time. The payload in `bytes` is hashed, and `onRecord` gets
   * its size.
   *
   * @example
   * ```ts
   * const world = new World({ seed: 1 });
   * world.trace.record("vote", "node-1", "node-2");
   * ```
   */
  record(kind: string, from = "", to = "", bytes: Uint8Array = nothing): void {
    const at = this.#options.now();
    this.#time[0] = at;
    this.#addBytes(this.#timeBytes);
    for (const text of [kind, from, to]) this.#addText(text);
    this.#add(bytes.byteLength);
    this.#addBytes(bytes);
    this.#options.onRecord?.({ at, kind, from, to, bytes: bytes.byteLength });
  }

  #addText(text: string): void {
    let hash = this.#texts.get(text);
    if (hash === undefined) {
      hash = hashText(text);
      if (this.#texts.size >= textsMax) this.#texts.clear();
      this.#texts.set(text, hash);
    }
    this.#add(hash);
  }

  #addBytes(bytes: Uint8Array): void {
    let [low, high] = [this.#low, this.#high];
    const add = (value: number): void => {
      low = Math.imul(low ^ value, 0x9e3779b1);
      high = Math.imul(high ^ value, 0x5f356495);
    };
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let offset = 0;
    for (; offset + 4 <= view.byteLength; offset += 4) add(view.getInt32(offset));
    for (; offset < view.byteLength; offset++) add(view.getUint8(offset));
    this.#low = low;
    this.#high = high;
  }

  #add(value: number): void {
    this.#low = Math.imul(this.#low ^ value, 0x9e3779b1);
    this.#high = Math.imul(this.#high ^ value, 0x5f356495);
  }
}

const nothing = new Uint8Array(0);
/** The maximum number of strings whose hashes are cached. */
const textsMax = 10_000;

function mix(lane: number): number {
  return Math.imul(lane ^ (lane >>> 16), 0x85ebca6b);
}

function remix(lane: number): number {
  return Math.imul(lane ^ (lane >>> 13), 0xc2b2ae35);
}
