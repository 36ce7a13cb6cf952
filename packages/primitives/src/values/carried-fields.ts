// An object that is read from a collection carries the fields that its schema has stripped, as a message does in
// Protocol Buffers. A spread copies them, so a write need not guess which object is a copy of which.

import { builtInTypeOf, codecDepthMax, isPlainObject } from "../codec/codec.ts";
import { fail, ok, type Result } from "../error.ts";
import {
  fieldOf,
  findUnknownFields,
  isConverted,
  partsOf,
  type Reading,
} from "./unknown-fields.ts";
import { carrierKey, containedItems, looksTheSame } from "./value-tree.ts";

/** What a schema has stripped from one object. */
interface Stripped {
  readonly fields: readonly (readonly [name: string, value: unknown])[];
  /** What was read, if it has none of the stored fields and may therefore be a fallback for the whole object. */
  readonly fallback: unknown;
}

/** The value under the symbol. It is a function, because loggers cannot look into one and deep copies pass it on. */
type Carrier = () => Stripped & { readonly collection: string };

/** An object in a writer's input, as it was at the time of the call. */
interface InputTrace {
  readonly object: object;
  readonly carrier: Carrier | undefined;
  /** The fields that the writer has given and the schema has kept, or the items in the order of the output. */
  readonly parts: ReadonlyMap<string | number, InputTrace | undefined>;
  /** Whether the schema has stripped anything from it, at any depth. What is left is only a copy. */
  readonly isNarrowed: boolean;
  /** The carriers in those of its items that cannot be found in the output. */
  readonly unplaced: readonly Carrier[];
}

/** Where a value is written. */
interface Destination {
  readonly collection: string;
  readonly converted: readonly string[];
  /** The value that is replaced, if the writer has read it. */
  readonly replaced: Reading | undefined;
  /** Where the update, comparison or transaction has read an object or a carrier. */
  originOf(object: unknown): Reading | undefined;
}

/** An object within the items of an array. */
interface Member {
  readonly path: string;
  /** The names of its own stripped fields. */
  readonly names: readonly string[];
  /** Whether the writer has created it. */
  readonly isNew: boolean;
}

const noReading: Reading = { stored: undefined, read: undefined, converted: [] };

/** Lets each object in `output`, which is the caller's own copy of what was read, carry its stripped fields. */
export function attachFields(output: unknown, reading: Reading, collection: string): void {
  const parts = partsOf(reading);
  if (parts === undefined) return;
  forEachObjectIn(output, (part, step) =>
    attachFields(part, parts.get(step) ?? noReading, collection),
  );
  if (!hasFields(output)) return;
  const stripped = strippedIn(reading, parts);
  if (stripped.fields.length > 0)
    Reflect.set(output, carrierKey, createCarrier(stripped, collection));
}

/** A function of its own, so that the closure does not keep the whole reading alive. */
function createCarrier(stripped: Stripped, collection: string): Carrier {
  return () => ({ ...stripped, collection });
}

/** Whether any object in a value carries stripped fields. */
export function carriesFields(value: unknown): boolean {
  return carriersIn(value).length > 0;
}

/** Remembers where the objects were read that a caller has got, and their carriers. */
export class ObjectOrigins {
  /** Whether any of the objects may have unknown fields. */
  hasReadings = false;
  readonly #origins = new Map<unknown, Reading | undefined>();

  /** Remembers the objects in an output of a schema. An output without unknown fields needs no `reading`. */
  add(output: unknown, reading?: Reading): void {
    if (typeof output !== "object" || output === null) return;
    if (this.#origins.has(output)) {
      this.#origins.set(output, undefined); // an object that stands in two places has no single origin
      return;
    }
    this.hasReadings ||= reading !== undefined;
    this.#origins.set(output, reading ?? noReading);
    const carrier = carrierOf(output);
    if (carrier !== undefined) this.#origins.set(carrier, reading ?? noReading);
    const parts = reading && partsOf(reading);
    forEachObjectIn(output, (part, step) => this.add(part, parts?.get(step)));
  }

  /** Where an object or a carrier was read, or `undefined` if it was not. */
  get(object: unknown): Reading | undefined {
    return this.#origins.get(object);
  }
}

/** Finds the objects of a writer's `input` in the `output` of its schema, which has rebuilt them and has no cycle. */
export function traceInput(input: unknown, output: unknown): InputTrace | undefined {
  if (typeof input !== "object" || input === null) return undefined;
  const parts = new Map<string | number, InputTrace | undefined>();
  let isNarrowed = false;
  let unplaced: Carrier[] = [];
  if (hasFields(output)) {
    for (const name of Object.keys(input)) {
      if (Object.hasOwn(output, name))
        parts.set(name, traceInput(fieldOf(input, name), output[name]));
      else isNarrowed = true;
    }
  } else {
    const items = containedItems(output) ?? [];
    const { sources, ambiguous } = matchItems(containedItems(input) ?? [], items);
    for (const [at, source] of sources) parts.set(at, traceInput(source, items[at]));
    unplaced = carriersIn(ambiguous);
    isNarrowed = ambiguous.length > 0;
  }
  for (const part of parts.values()) isNarrowed ||= part?.isNarrowed === true;
  return { object: input, carrier: carrierOf(input), parts, isNarrowed, unplaced };
}

/** A schema may sort or filter an array, so the index alone does not say from which given item an item was made. */
function matchItems(given: readonly unknown[], items: readonly unknown[]) {
  const sources = new Map<number, unknown>();
  const left = given.filter((item, at) => {
    if (!looksTheSame(item, items[at])) return true;
    sources.set(at, item);
    return false;
  });
  // The search takes quadratic time at worst, so it is made only if fields depend on it.
  if (!carriesFields(left)) return { sources, ambiguous: left };
  if (isUnaltered(given, items)) return { sources: new Map(given.entries()), ambiguous: [] };
  const altered: number[] = [];
  for (const [at, item] of items.entries()) {
    if (sources.has(at)) continue;
    const found = left.findIndex((candidate) => looksTheSame(candidate, item));
    if (found < 0) altered.push(at);
    else sources.set(at, left.splice(found, 1)[0]);
  }
  if (altered.length === 1 && left.length === 1)
    for (const at of altered) sources.set(at, left.pop());
  return { sources, ambiguous: altered.length > 0 ? left : [] };
}

/** Whether a schema has at most added and stripped fields, at any depth. */
function isUnaltered(given: unknown, output: unknown): boolean {
  if (given === output || given === undefined) return true;
  if (Array.isArray(given) && Array.isArray(output))
    return (
      given.length === output.length && given.every((item, at) => isUnaltered(item, output[at]))
    );
  if (!hasFields(given) || !hasFields(output)) return looksTheSame(given, output);
  const names = Object.keys(output).filter((name) => Object.hasOwn(given, name));
  if (names.length === 0) return looksTheSame(given, output);
  return names.every((name) => isUnaltered(given[name], output[name]));
}

/**
 * Returns a copy of `next` with the stripped fields of its objects. An object that carries fields or was read keeps its
 * own. Any other object gets those of the object that it replaces, unless it is an item of an array.
 *
 * @param next - loses the defaults that give way to a carried field.
 * @returns The value to store, or else the paths of the unknown fields that forbid the write.
 */
export function restoreFields(
  next: unknown,
  input: InputTrace | undefined,
  { collection, converted, replaced = noReading, originOf }: Destination,
): Result<unknown, string[]> {
  const refused = new Set<string>();
  const members: Member[] = [];

  const refuseFallbacks = (reading: Reading = noReading): void => {
    for (const field of findUnknownFields(reading)) if (field.isReplaced) refused.add(field.path);
  };
  const carriedBy = (carrier: Carrier | undefined): Stripped | undefined => {
    const origin = originOf(carrier);
    if (origin !== undefined) return strippedIn(origin);
    const carried = carrier?.();
    return carried?.collection === collection ? carried : undefined;
  };

  const restore = (
    written: unknown,
    path: string,
    trace?: InputTrace,
    place: Reading = noReading,
  ): unknown => {
    if (typeof written !== "object" || written === null) return written;
    const whole = trace?.isNarrowed ? undefined : trace;
    const origin = originOf(whole?.object);
    refuseFallbacks(origin ?? originOf(whole?.carrier));
    // An object that was read replaces only its own earlier state, wherever it is written.
    const before = origin ?? place;
    if (isPlainObject(written)) return restoreObject(written, path, trace, before);
    const items = containedItems(written);
    if (items === undefined) return written;
    const restored = restoreItems(items, path, trace, before);
    if (Array.isArray(written)) return restored;
    // The items of a map are pairs, and a restored pair is a pair too.
    return builtInTypeOf(written) === "Map"
      ? new Map(restored as [unknown, unknown][])
      : new Set(restored);
  };

  const restoreObject = (
    written: Record<string, unknown>,
    path: string,
    trace: InputTrace | undefined,
    before: Reading,
  ): object => {
    const pathOf = (name: string): string => (path === "" ? name : `${path}.${name}`);
    const parts = partsOf(before);
    const { fields, fallback } = carriedBy(trace?.carrier) ?? strippedIn(before, parts);
    const isNew = trace?.isNarrowed || originOf(trace?.object) === undefined;
    members.push({ path, names: fields.map(([name]) => name), isNew });
    // A fallback for the whole object must not be mixed into the stored object.
    const known =
      fields.length > 0 && looksTheSame(fallback, written) ? [] : Object.entries(written);
    const entries = known.map(([name, field]) => [
      name,
      restore(field, pathOf(name), trace?.parts.get(name), parts?.get(name)),
    ]);
    for (const [name, field] of fields) {
      // The writing schema may know the field. Then the writer's value counts, but a default does not.
      if (trace?.parts.has(name) || isConverted({ converted, path: pathOf(name) })) continue;
      delete written[name];
      entries.push([name, field]);
    }
    return Object.fromEntries(entries);
  };

  const restoreItems = (
    items: readonly unknown[],
    path: string,
    trace: InputTrace | undefined,
    before: Reading,
  ): unknown[] => {
    for (const carrier of trace?.unplaced ?? [])
      for (const [name] of carriedBy(carrier)?.fields ?? []) refused.add(`${path}[].${name}`);
    const start = members.length;
    const restored = items.map((item, at) => restore(item, `${path}[${at}]`, trace?.parts.get(at)));
    if (containedItems(before.read) === undefined) return restored;
    for (const field of findLostFields(membersOf(before, path), members.slice(start)))
      refused.add(field);
    return restored;
  };

  refuseFallbacks(replaced);
  const value = restore(next, "", input, replaced);
  return refused.size > 0 ? fail([...refused]) : ok(value);
}

/** The objects in what was read, with the paths that they would have below `path`. */
function membersOf(reading: Reading, path: string): Member[] {
  const parts = partsOf(reading);
  if (parts === undefined) return [];
  const inner = [...parts].flatMap(([step, part]) =>
    membersOf(part, typeof step === "number" ? `${path}[${step}]` : `${path}.${step}`),
  );
  if (!isPlainObject(reading.read)) return inner;
  const names = strippedIn(reading, parts).fields.map(([name]) => name);
  return [{ path, names, isNew: false }, ...inner];
}

/**
 * The paths of the fields whose loss removals do not explain, so that their objects may have been rebuilt. Each level,
 * such as `lines[]` or `lines[].price`, is counted by itself, because the fields of one would hide a loss in another.
 */
function findLostFields(former: readonly Member[], written: readonly Member[]): string[] {
  const levelOf = ({ path }: Member): string => path.replace(/\[\d+\]/g, "[]");
  const carries = ({ names }: Member): boolean => names.length > 0;
  const levels = Map.groupBy(written, levelOf);
  return [...Map.groupBy(former, levelOf)].flatMap(([level, before]) => {
    const after = levels.get(level) ?? [];
    const lost = before.filter(carries).length - after.filter(carries).length;
    const removed = Math.max(0, before.length - after.length);
    if (lost <= removed || !after.some(({ isNew }) => isNew)) return [];
    return before.flatMap(({ path, names }) => names.map((name) => `${path}.${name}`));
  });
}

function strippedIn(reading: Reading, parts = partsOf(reading)): Stripped {
  const stripped = [...(parts ?? [])].filter(([, part]) => part.isStripped);
  const fields = stripped
    .filter(([, part]) => part.stored !== undefined && !isConverted(part))
    .map(([name, part]) => [String(name), part.stored] as const);
  return { fields, fallback: stripped.length === parts?.size ? reading.read : undefined };
}

function carrierOf(object: object): Carrier | undefined {
  return (object as { [carrierKey]?: Carrier })[carrierKey]; // only `attachFields` sets it
}

function carriersIn(value: unknown): Carrier[] {
  const carriers: Carrier[] = [];
  // An input may have a cycle in a field that its schema strips. Few values are deep enough to pay for this set.
  let visited: Set<object> | undefined;
  const visit = (object: object, depth: number): void => {
    if (depth > codecDepthMax) visited ??= new Set();
    if (depth > codecDepthMax || visited?.has(object)) return;
    visited?.add(object);
    const carrier = carrierOf(object);
    if (carrier !== undefined) carriers.push(carrier);
    forEachObjectIn(object, (part) => visit(part, depth + 1));
  };
  if (typeof value === "object" && value !== null) visit(value, 0);
  return carriers;
}

/** Whether codecs store a value field by field. That includes an instance of a class without `toJSON`. */
function hasFields(value: unknown): value is Record<string, unknown> {
  if (isPlainObject(value)) return true;
  const isInstance = Object.prototype.toString.call(value) === "[object Object]";
  return isInstance && !("toJSON" in Object(value));
}

/** Visits the fields of an object, or the items of a list, that are objects. */
function forEachObjectIn(
  value: unknown,
  visit: (part: object, step: string | number) => void,
): void {
  if (hasFields(value)) {
    for (const name in value) {
      const field = value[name];
      if (typeof field === "object" && field !== null && Object.hasOwn(value, name))
        visit(field, name);
    }
  } else
    containedItems(value)?.forEach((item, at) => {
      if (typeof item === "object" && item !== null) visit(item, at);
    });
}
