/**
 * The samples of a checkpoint: a few recent events, with their entries before and after. Code that gives other results
 * for them has changed. They are states that have really occurred, so code that only differs elsewhere passes.
 *
 * @module
 */

import { type Clock, type Codec, superjsonCodec } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import { encodeKey } from "../../engine/encoding/key-format.ts";
import { encodeValue, findCodec } from "../../engine/encoding/value-format.ts";
import type { Key } from "../../engine/table.ts";
import { logFormats } from "../event-log/define-event-log.ts";
import type { EntryFormat } from "./chunks.ts";
import { sampleLimits } from "./config.ts";
import { isSurelyLarger } from "./copies.ts";
import type { FoldObserver } from "./entries.ts";

/** What an event has done to one entry. `null` stands for a missing entry. */
export interface SampledEntry {
  readonly key: Key;
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
}

/** What one event has done. An event that the view ignores has no entries. */
export interface Sample {
  readonly offset: number;
  /** False if the values were too large to keep. Only the keys of the entries count then. */
  readonly hasValues: boolean;
  readonly entries: readonly SampledEntry[];
  /** The event as the view's functions got it. It is absent if it was ignored, too large, or not stored with the sample. */
  readonly event?: Uint8Array | undefined;
}

/** Samples as they are stored. Their events have a key of their own, which a release that does not know them ignores. */
interface EncodedSamples {
  readonly samples: Uint8Array;
  readonly events: Uint8Array;
}

const sampledValueLayout = layout.nullable(layout.bytes());
const samplesLayout: Layout<readonly Sample[]> = layout.list(
  layout.struct({
    offset: layout.uint(),
    hasValues: layout.flag,
    entries: layout.list(
      layout.struct({
        key: layout.latin1(),
        before: sampledValueLayout,
        after: sampledValueLayout,
      }),
    ),
  }),
);
const sampledEventsLayout = layout.list(layout.tuple(layout.uint(), layout.bytes()));

/** Encodes the latest of these samples, as many as fit into the limits. */
export function encodeSamples(samples: readonly Sample[]): EncodedSamples {
  const bytes = layout.encode(samplesLayout, samples);
  const events = samples.flatMap(({ offset, event }) => (event ? [[offset, event] as const] : []));
  const eventBytes = events.reduce((sum, [, event]) => sum + event.length, 0);
  if (Math.max(bytes.length, eventBytes) > sampleLimits.bytes)
    return encodeSamples(samples.slice(1));
  return { samples: bytes, events: layout.encode(sampledEventsLayout, events) };
}

/** Decodes the result of {@link encodeSamples}. Older checkpoints have no `events`. */
export function decodeSamples(
  samples: Uint8Array,
  events: Uint8Array | undefined,
): readonly Sample[] {
  const byOffset = new Map(events && layout.decode(sampledEventsLayout, events));
  return layout
    .decode(samplesLayout, samples)
    .map((sample) => ({ ...sample, event: byOffset.get(sample.offset) }));
}

/**
 * The codec of the sampled events of a log. Of the built-in codecs, superjson keeps most of what a schema can return. An
 * application's own codec is never bypassed, because it may encrypt the events.
 */
export function sampleCodecOf(log: { readonly codec: string }): Codec | undefined {
  return findCodec(log.codec) === undefined ? logFormats.get(log)?.codec : superjsonCodec;
}

/** Takes samples while a view folds: a short row of events every few seconds, and the row with which it catches up. */
export class Sampler<Value> {
  readonly #clock: Clock;
  readonly #format: EntryFormat<Value>;
  readonly #eventCodec: Codec | undefined;
  /** The latest samples that have entries, oldest first. */
  #kept: readonly Sample[] = [];
  /** The offset of an event that the view has ignored since the oldest of those. */
  #ignored: number | undefined;
  /** How many samples the current row still takes. */
  #left = 0;
  #nextRowMs = Number.NEGATIVE_INFINITY;
  #lastRowOffset = -1;
  /** What the observed event has done so far. Its `bytes` become infinite if a value cannot be kept. */
  readonly #observed = { entries: new Map<string, Omit<SampledEntry, "key">>(), bytes: 0 };

  constructor(clock: Clock, format: EntryFormat<Value>, eventCodec: Codec | undefined) {
    this.#clock = clock;
    this.#format = format;
    this.#eventCodec = eventCodec;
  }

  /** The samples for a checkpoint of the view as it is now, in the order of their offsets. */
  get samples(): readonly Sample[] {
    const offset = this.#ignored;
    if (offset === undefined) return this.#kept;
    const ignored = { offset, hasValues: true, entries: [] };
    return [...this.#kept, ignored].sort((a, b) => a.offset - b.offset);
  }

  /** Continues with the samples of other entries, which have replaced those of the view. */
  replace(samples: readonly Sample[]): void {
    this.#kept = samples.filter(({ entries }) => entries.length > 0);
    this.#ignored = samples.findLast(({ entries }) => entries.length === 0)?.offset;
    this.#nextRowMs = Number.NEGATIVE_INFINITY;
  }

  /** Plans a row of the last events before this offset, at which the view will have caught up. */
  aimAt(end: number): void {
    this.#lastRowOffset = end - sampleLimits.events;
  }

  /** Begins a row if one is due. It is called for each page, because reading the clock for each event would be slow. */
  notePage(): void {
    const nowMs = this.#clock.monotonic();
    if (nowMs < this.#nextRowMs) return;
    this.#nextRowMs = nowMs + sampleLimits.intervalMs;
    this.#left = sampleLimits.events;
  }

  /** Returns an observer if the event with this offset is to be a sample. Call {@link keep} once it has been folded. */
  observe(offset: number): FoldObserver<Value> | undefined {
    if (offset === this.#lastRowOffset) this.#left = sampleLimits.events;
    return this.#left > 0 ? this.#observer : undefined;
  }

  readonly #observer: FoldObserver<Value> = {
    before: (key, value) => {
      const { entries } = this.#observed;
      if (!entries.has(key)) entries.set(key, { before: this.#encode(key, value), after: null });
    },
    after: (key, value) => {
      const { entries } = this.#observed;
      const before = entries.get(key)?.before ?? null;
      entries.set(key, { before, after: this.#encode(key, value) });
    },
  };

  #encode(key: string, value: Value | undefined): Uint8Array | null {
    const observed = this.#observed;
    if (value === undefined || observed.bytes > sampleLimits.bytes) return null;
    try {
      // Encoding a value of many megabytes only to measure it would hold up the view.
      if (!isSurelyLarger(value, sampleLimits.bytes - observed.bytes)) {
        const bytes = this.#format.encode(key, value);
        observed.bytes += bytes.length;
        return bytes;
      }
    } catch {
      // The next save reports such a value, if the view still has it then.
    }
    observed.bytes = Number.POSITIVE_INFINITY;
    return null;
  }

  /** Makes a sample of what the observer has seen of this event. */
  keep(offset: number, event: unknown): void {
    const observed = this.#observed;
    if (observed.entries.size === 0) {
      this.#ignored = offset;
      return;
    }
    this.#left--;
    const sample = this.#sampleOf(offset);
    observed.entries.clear();
    observed.bytes = 0;
    if (sample !== undefined) {
      const withEvent = { ...sample, event: this.#encodeEvent(event) };
      this.#kept = [...this.#kept, withEvent].slice(-sampleLimits.events);
    }
    // A distant offset would cost every loading view another page.
    if ((this.#ignored ?? offset) < (this.#kept[0]?.offset ?? 0)) this.#ignored = undefined;
  }

  /** What the codec loses of an event does no harm, because a stored event can only show that a result is the same. */
  #encodeEvent(event: unknown): Uint8Array | undefined {
    if (this.#eventCodec === undefined) return undefined;
    try {
      if (isSurelyLarger(event, sampleLimits.bytes)) return undefined;
      const bytes = encodeValue(this.#eventCodec, event);
      return bytes.length <= sampleLimits.bytes ? bytes : undefined;
    } catch {
      return undefined; // a schema may return what no codec takes
    }
  }

  /** The sample with its values if they fit, and otherwise with its keys if those do. */
  #sampleOf(offset: number): Sample | undefined {
    const fits = (sample: Sample): boolean =>
      layout.encode(samplesLayout, [sample]).length <= sampleLimits.bytes;
    try {
      const entries = [...this.#observed.entries].map(([key, values]) => ({
        key: encodeKey(key),
        ...values,
      }));
      const whole = { offset, hasValues: true, entries };
      if (this.#observed.bytes <= sampleLimits.bytes && fits(whole)) return whole;
      const keys = entries.map(({ key }) => ({ key, before: null, after: null }));
      const keysOnly = { offset, hasValues: false, entries: keys };
      return fits(keysOnly) ? keysOnly : undefined;
    } catch {
      return undefined; // a key that cannot be stored, which the next save reports
    }
  }
}
