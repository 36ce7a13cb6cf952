/**
 * Replays the samples of a checkpoint with the code that is about to continue from it.
 *
 * @module
 */

import { isMosaikError } from "@mosaik/primitives";
import { isNearlyTheSame, isPlainObject, looksTheSame } from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import { thrownMessage } from "../../client/thrown-message.ts";
import { decodeKey } from "../../engine/encoding/key-format.ts";
import { decodeValue } from "../../engine/encoding/value-format.ts";
import type { EventInfo, LoggedEvent } from "../event-log/event-api.ts";
import type { EntryFormat } from "./chunks.ts";
import { sampleLimits } from "./config.ts";
import type { LogViewDefinition, VersionedView } from "./define-view.ts";
import { type AnyViewDefinition, Entries } from "./entries.ts";
import { type Sample, type SampledEntry, sampleCodecOf } from "./samples.ts";

/** How the code of a view disagrees with a sample. It quotes entries, so it belongs into no log and no diagnostics. */
export interface SampleDifference {
  readonly offset: number;
  /** Completes the sentence "the event …". */
  readonly text: string;
  readonly data?: Readonly<Record<string, unknown>>;
}

/** A sample, with its event as this node reads it. */
export type SampledEvent = readonly [Sample, LoggedEvent<unknown>];

/** What the functions of a view are told about an event. Each call returns a new object. */
export function eventInfoOf(event: LoggedEvent<unknown>): EventInfo {
  const { offset, at, id, key, missingBefore } = event;
  return { offset, at: new Date(at.getTime()), id, key, missingBefore };
}

/**
 * Reads the events of samples. It leaves out those that the log no longer has. It also leaves out those that this node's
 * schema cannot read, or only with a fallback, because they say nothing about the functions of the view.
 */
export async function readSampledEvents(
  client: KeyspaceClient,
  from: LogViewDefinition<unknown, unknown>["from"],
  samples: readonly Sample[],
  signal: AbortSignal,
): Promise<SampledEvent[]> {
  const log = from.createHandle(client);
  const found: SampledEvent[] = [];
  const fallbacks = new Set<number>();
  const listener = { onFallback: (offset: number) => void fallbacks.add(offset) };
  let wanted = samples;
  const skipTo = (next: number): void => {
    wanted = wanted.filter(({ offset }) => offset >= next);
  };
  for (let [sample] = wanted; sample !== undefined; [sample] = wanted) {
    const { offset } = sample;
    const onGap = ({ to }: { readonly to: number }) => skipTo(to);
    const options = { start: { offset }, follow: false, onGap, signal };
    try {
      for await (const event of log["~read"](options, listener)) {
        if (wanted[0]?.offset === event.offset) {
          if (!fallbacks.has(event.offset)) found.push([wanted[0], event]);
          skipTo(event.offset + 1);
        }
        const distance = (wanted[0]?.offset ?? Number.POSITIVE_INFINITY) - event.offset;
        if (distance > sampleLimits.skippedEvents) break;
      }
    } catch (error) {
      // `NOT_FOUND` means that the log has just been dropped, which the view finds out when it follows it.
      if (!isMosaikError(error, "UNREADABLE_VALUE") && !isMosaikError(error, "NOT_FOUND"))
        throw error;
    }
    skipTo(offset + 1);
  }
  return found;
}

/**
 * Finds a difference that a second read of its event repeats. A result that varies from read to read, as it does with a
 * default that the schema generates, would differ from its sample under any code.
 */
export async function findLastingDifference(
  read: () => Promise<readonly SampledEvent[]>,
  find: (sampled: readonly SampledEvent[]) => SampleDifference | undefined,
): Promise<SampleDifference | undefined> {
  const differences = (await read()).flatMap((pair) => find([pair]) ?? []);
  if (differences.length === 0) return undefined;
  const again = await read();
  return differences.find((difference) => {
    const pair = again.find(([sample]) => sample.offset === difference.offset);
    // An event that has expired meanwhile cannot clear the code.
    return pair === undefined || looksTheSame(find([pair]), difference);
  });
}

/**
 * Finds an event for which a view gives other keys or values than its sample has, because its functions have changed.
 *
 * A schema that gains a field also changes the results of unchanged functions, if they keep whole events. Those still give
 * the sample's result for the event as it was stored, and cannot know the name of the new field. So the functions have
 * changed if the stored event gives another result, or if renaming the new fields brings the sample's result back.
 *
 * The check therefore misses a schema that converts a field in another way. A sample without a stored event is checked
 * only with the event as it is read now, and of large entries only the keys are compared. Fractions that differ by less
 * than one part in 10¹² are equal, because versions of Node round `Math.pow` differently. A checkpoint loads unchecked if
 * it has no samples, or the log no longer has their events.
 */
export function findOtherResult<Value>(
  view: VersionedView<Value>,
  format: EntryFormat<Value>,
  sampled: readonly SampledEvent[],
): SampleDifference | undefined {
  const codec = sampleCodecOf(view.from);
  for (const [sample, event] of sampled) {
    const differenceFor = (value: unknown, fields: ComparedFields) =>
      findDifference([[sample, { ...event, value }]], (...pair) =>
        compareResults(view, format, fields, ...pair),
      );
    const difference = differenceFor(event.value, "all");
    if (difference === undefined) continue;
    const stored = codec && sample.event && decodeValue(codec, sample.event);
    if (!stored?.ok || differenceFor(stored.value, "all")) return difference;
    const renamed = renameNewFields(event.value, stored.value);
    if (!differenceFor(renamed, "all")) return difference;
    // An entry that keeps the whole event beside a total has the new fields under either name.
    if (differenceFor(event.value, "shared") && !differenceFor(renamed, "shared"))
      return difference;
  }
  return undefined;
}

/** Copies a value, and gives the fields that its stored form lacks names that no code of an application uses. */
function renameNewFields(value: unknown, stored: unknown): unknown {
  if (Array.isArray(value) && Array.isArray(stored))
    return value.map((item, at) => renameNewFields(item, stored[at]));
  if (!isPlainObject(value) || !isPlainObject(stored)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) =>
      Object.hasOwn(stored, name)
        ? [name, renameNewFields(field, stored[name])]
        : [`${name} (new)`, field],
    ),
  );
}

/**
 * Finds an event that a view puts into other entries than its sample has. An event that was ignored may get keys, because
 * no entry of the earlier version holds it.
 */
export function findOtherKeys(
  view: AnyViewDefinition<unknown>,
  sampled: readonly SampledEvent[],
): SampleDifference | undefined {
  return findDifference(sampled, (sample, event) =>
    sample.entries.length === 0 ? undefined : compareKeySets(view, sample, event),
  );
}

type Disagreement = Omit<SampleDifference, "offset"> | undefined;

/** Whether all fields of two results are compared, or only those that both have. */
type ComparedFields = "all" | "shared";

function findDifference(
  sampled: readonly SampledEvent[],
  compare: (...pair: SampledEvent) => Disagreement,
): SampleDifference | undefined {
  for (const [sample, event] of sampled) {
    const { offset } = sample;
    try {
      const found = compare(sample, event);
      if (found !== undefined) return { offset, ...found };
    } catch (error) {
      return {
        offset,
        text: `was folded, and now makes its functions throw: ${thrownMessage(error)}`,
      };
    }
  }
  return undefined;
}

function compareResults<Value>(
  view: AnyViewDefinition<Value>,
  format: EntryFormat<Value>,
  fields: ComparedFields,
  ...[sample, event]: SampledEvent
): Disagreement {
  if (!sample.hasValues) return compareKeySets(view, sample, event);
  const decode = (bytes: Uint8Array | null) => (bytes === null ? undefined : format.decode(bytes));
  const entries = new Entries(view);
  const stored = new Map(sample.entries.map((entry) => [keyOf(entry), decode(entry.after)]));
  for (const entry of sample.entries)
    if (entry.before !== null) entries.set(keyOf(entry), format.decode(entry.before));
  const keys = new Set(stored.keys());
  entries.fold(
    event.value,
    () => eventInfoOf(event),
    (key) => keys.add(key),
  );
  const results = new Map(entries.stored());
  for (const key of keys) {
    const [before, now] = [stored.get(key), results.get(key)];
    if (isNearlyTheSame(before, now, fields)) continue;
    const text = `gave the entry ${quote(key)} ${describe(before)}, and now gives it ${describe(now)}`;
    return { text, data: { key, stored: before, computed: now } };
  }
  return undefined;
}

function compareKeySets(
  view: AnyViewDefinition<unknown>,
  ...[sample, event]: SampledEvent
): Disagreement {
  const stored = sample.entries.map(keyOf);
  const computed = new Entries(view).keysOf(event.value, () => eventInfoOf(event));
  if (stored.length === computed.size && stored.every((key) => computed.has(key))) return undefined;
  const text = `had the keys ${quote(stored)}, and now has ${quote([...computed])}`;
  return { text, data: { stored, computed: [...computed] } };
}

function keyOf({ key }: SampledEntry): string {
  return String(decodeKey(key));
}

function describe(value: unknown): string {
  return value === undefined ? "no value" : `the value ${quote(value)}`;
}

/** The most characters of a value in a message. The `data` of the error has all of it. */
const quotedLengthMax = 300;

function quote(value: unknown): string {
  const readable = (_: string, part: unknown): unknown => {
    if (typeof part === "bigint") return `${part}n`;
    return part instanceof Map || part instanceof Set ? [...part] : part;
  };
  try {
    const text = JSON.stringify(value, readable);
    return text.length > quotedLengthMax ? `${text.slice(0, quotedLengthMax)}…` : text;
  } catch {
    return "(not printable)";
  }
}
