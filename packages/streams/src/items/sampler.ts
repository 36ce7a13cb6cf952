import type { Clock, Infer, PeerId, Timer } from "@mosaik/primitives";
import { summarizeValue, TokenBucket } from "@mosaik/primitives/internal";
import { frameHeaderBytes, frameLength } from "@mosaik/transport/internal";
import { sampleLimits } from "../config.ts";
import { type StreamDefinition, unpackItem } from "../define-stream.ts";
import type { SampledItem, StreamSampleSection } from "../diagnostics.ts";
import { itemOfTraced } from "./item-trace.ts";
import type { EncodedPack } from "./outgoing-queue.ts";

/**
 * Samples the items that a producer or consumer handles, for diagnostics. It is inactive until
 * someone reads the samples, and again ten seconds after the last read. While inactive, it costs
 * one boolean check per pack.
 */
export class Sampler {
  /** True while samples are taken. Check it before calling {@link take}. */
  active = false;
  readonly #clock: Clock;
  readonly #definition: StreamDefinition<unknown, never>;
  readonly #items = new Map<string, SampledItem>();
  #limit: TokenBucket | undefined;
  #lapse: Timer | undefined;
  #seen = 0;
  #sampled = 0;

  constructor(clock: Clock, definition: StreamDefinition<unknown, never>) {
    this.#clock = clock;
    this.#definition = definition;
  }

  /**
   * Counts a pack and samples its first item, within the rate limit. `traces` is true if the items
   * have trace contexts.
   */
  take(
    from: PeerId | undefined,
    { frames, items }: EncodedPack,
    sequence: number,
    traces: boolean,
  ): void {
    this.#seen += items;
    if (this.#limit?.take(this.#clock.monotonic()) !== true) return;
    const bytes = frameLength(frames, 0);
    const payload = frames.subarray(frameHeaderBytes, frameHeaderBytes + bytes);
    const encoded = traces ? itemOfTraced(payload) : payload;
    const producer = from === undefined ? {} : { producer: from };
    const item = { at: this.#clock.now(), ...producer, sequence, bytes, ...this.#content(encoded) };
    this.#items.set(String(++this.#sampled), item);
    const [oldest] = this.#items.keys();
    if (this.#items.size > sampleLimits.itemsMax && oldest !== undefined) {
      this.#items.delete(oldest);
    }
  }

  /** Returns the samples since the first read, and keeps the sampler active. */
  describe(): Infer<typeof StreamSampleSection.value> {
    this.#activate();
    const { sensitive = false } = this.#definition;
    return { sensitive, seen: this.#seen, items: Object.fromEntries(this.#items) };
  }

  /** Stops sampling. */
  close(): void {
    this.#lapse?.cancel();
    this.active = false;
    this.#seen = 0;
    this.#items.clear();
  }

  #activate(): void {
    if (!this.active) {
      const { itemsPerSecond: perSecond } = sampleLimits;
      const nowMs = this.#clock.monotonic();
      this.#limit = new TokenBucket({ perSecond, burst: perSecond, nowMs });
      this.active = true;
    }
    this.#lapse?.cancel();
    this.#lapse = this.#clock.after(sampleLimits.lapseMs, () => this.close());
  }

  #content(item: Uint8Array): Pick<SampledItem, "text" | "head"> {
    const { codec, sensitive } = this.#definition;
    if (sensitive === true) return {};
    const encoded = this.#unpack(item);
    const head = Uint8Array.from(encoded.subarray(0, sampleLimits.headBytes));
    const decoded = codec.decode(Uint8Array.from(encoded));
    return decoded.ok
      ? { head, text: summarizeValue(decoded.value, sampleLimits.textMax) }
      : { head };
  }

  /** A sample shows the bytes of the codec, or the bytes that have arrived if they are damaged. */
  #unpack(item: Uint8Array): Uint8Array {
    try {
      return unpackItem(this.#definition, item);
    } catch {
      return item;
    }
  }
}
