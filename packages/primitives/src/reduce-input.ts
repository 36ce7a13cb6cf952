import { isBinary } from "./codec/binary.ts";
import { builtInTypeOf, codecDepthMax, isPlainObject } from "./codec/codec.ts";
import type { Schema } from "./error.ts";
import {
  containedItems,
  copyValue,
  isPlainData,
  isSameValue,
  looksTheSame,
  withItems,
} from "./value-tree.ts";

// A value that its schema converts travels as an input. This file finds the input to send: it has the defaults
// that the writer generated, and lacks the fields that the schema strips.

/**
 * Inputs that may produce the output again, beginning with those that reveal the least. The caller must try
 * them out.
 */
export function* candidateInputs(schema: Schema, input: unknown, output: unknown) {
  const fills = chooseDefaults(schema, input, output);
  // Dropping a field that the schema has read is safe only if we can compare the results completely. An
  // instance could have kept that field in private.
  if (isPlainData(output)) {
    const dropped = merge(input, output, { extra: "drop", fills });
    // Observing the schema is costly, and needless if each field that is left is also in the output.
    if (fitsInto(dropped, output, codecDepthMax)) yield dropped;
    else yield* withoutUnreadFields(schema, dropped, "omit");
  }
  const withDefaults = merge(input, output, { extra: "keep", fills });
  if (mayHoldInput(output, input, codecDepthMax)) {
    yield withDefaults;
    return;
  }
  yield* withoutUnreadFields(schema, withDefaults, "omit");
  yield* withoutUnreadFields(schema, withDefaults, "blank");
}

/** True if the schema accepts the input and its output passes the test. Avoids `validate`, whose errors are costly. */
export function outputSatisfies(
  schema: Schema,
  input: unknown,
  test: (output: unknown) => boolean,
): boolean {
  try {
    const outcome = schema["~standard"].validate(input);
    if (!("then" in outcome)) return outcome.issues === undefined && test(outcome.value);
    outcome.then(undefined, () => {}); // zod reports a check that threw as a rejected promise
    return false;
  } catch {
    return false;
  }
}

/** Says whether to add a field that only the output has. Fields with the same depth and key have one name. */
type Fills = (name: string) => boolean;

/** Each name costs a run of the schema, and a transform that computes its keys can produce any number of them. */
const defaultNamesMax = 64;

/**
 * Chooses the defaults to add to the input: all that the schema leaves as they are. A default that it would
 * convert must stay missing, so that the reader's schema supplies it.
 */
function chooseDefaults(schema: Schema, input: unknown, output: unknown): Fills {
  const fill = (from: unknown, fills: Fills) => merge(input, from, { extra: "keep", fills });
  const names = new Set<string>();
  const withAll = fill(output, (name) => Boolean(names.add(name)));
  if (names.size === 0) return () => true;
  if (outputSatisfies(schema, copyValue(withAll), (it) => looksTheSame(it, output))) {
    return () => true;
  }
  const unconverted = [...names].slice(0, defaultNamesMax).filter((name) => {
    const only: Fills = (other) => other === name;
    const filled = fill(output, only);
    return outputSatisfies(schema, copyValue(filled), (it) => isSameValue(fill(it, only), filled));
  });
  return (name) => unconverted.includes(name);
}

interface MergeRules {
  /** What happens to the fields that only the input has: the schema may have stripped them, or renamed them. */
  readonly extra: "keep" | "drop";
  readonly fills: Fills;
}

/** Adds to an input the fields that only the output has, which may be generated defaults. Keeps the input's order. */
function merge(input: unknown, output: unknown, rules: MergeRules, key = "", depth = 0): unknown {
  if (input === undefined) {
    const isDefault = output !== undefined && isPlainData(output);
    return isDefault && rules.fills(`${depth} ${key}`) ? output : undefined;
  }
  if (typeof input !== "object" || depth === codecDepthMax || input === output) return input;
  const items = containedItems(input);
  if (items !== undefined) {
    const results = containedItems(output);
    const isAlike = builtInTypeOf(input) === builtInTypeOf(output);
    if (!isAlike || results?.length !== items.length) return input;
    const merged = items.map((item, index) => merge(item, results[index], rules, key, depth + 1));
    return withItems(input, merged);
  }
  if (!hasFields(input) || !hasFields(output)) return input;
  const fields = new Map(Object.entries(input));
  if (rules.extra === "drop") {
    for (const name of fields.keys()) if (!Object.hasOwn(output, name)) fields.delete(name);
  }
  for (const [name, result] of Object.entries(output)) {
    const item = merge(input[name], result, rules, name, depth + 1);
    if (item !== undefined) fields.set(name, item);
  }
  return Object.fromEntries(fields);
}

/** True if the input has no field, at any depth, that the output lacks in the same place. */
function fitsInto(input: unknown, output: unknown, depthLeft: number): boolean {
  if (typeof input !== "object" || input === null) return true;
  if (depthLeft === 0) return false;
  const items = containedItems(input);
  if (items !== undefined) {
    const results = containedItems(output);
    return items.every((item, index) => fitsInto(item, results?.[index], depthLeft - 1));
  }
  if (!hasFields(input)) return true;
  if (!isPlainObject(input) || !isPlainObject(output)) return false;
  return Object.keys(input).every(
    (key) => Object.hasOwn(output, key) && fitsInto(input[key], output[key], depthLeft - 1),
  );
}

/** True for plain objects and instances of the application's classes. */
function hasFields(value: unknown): value is Record<string, unknown> {
  return isPlainObject(value) || builtInTypeOf(value) === "Object";
}

/**
 * True if the output has an instance that may keep an object of the input in private and read its fields
 * later. That is not so for an instance in the place of a value without fields, such as a string or a date.
 */
function mayHoldInput(output: unknown, input: unknown, depthLeft: number): boolean {
  if (output === input || output instanceof URL || isPlainData(output)) return false;
  if (depthLeft === 0 || input === undefined) return true;
  const items = containedItems(input);
  const results = containedItems(output) ?? (isPlainObject(output) ? output : undefined);
  if (results === undefined) return items !== undefined || hasFields(input);
  return Object.entries(results).some(([key, result]) =>
    mayHoldInput(result, Reflect.get(Object(items ?? input), key), depthLeft - 1),
  );
}

/**
 * How an input is reduced. "omit" leaves unread fields out, and treats instances as plain objects, as most
 * codecs do. "blank" is for schemas that need more: it keeps the names of unread fields with the value `null`,
 * and keeps instances whole.
 */
type Reduction = "omit" | "blank";

/**
 * Yields a copy of the input without the fields that neither the schema nor a reader of its output looks at.
 * Yields nothing if the schema rejects the input, because it may then have stopped reading early.
 */
function* withoutUnreadFields(schema: Schema, input: unknown, reduction: Reduction) {
  const { probe, whatWasRead } = observe(input, reduction, codecDepthMax);
  // The output may contain parts of the probe that the schema passed on unread. Walking it reads them.
  if (outputSatisfies(schema, probe, (output) => readAll(output, new Set()))) yield whatWasRead();
}

function readAll(value: unknown, seen: Set<unknown>): boolean {
  if (typeof value !== "object" || value === null || isBinary(value) || seen.has(value)) {
    return true;
  }
  seen.add(value);
  return (containedItems(value) ?? Object.values(value)).every((item) => readAll(item, seen));
}

/** A copy of a value whose fields note when they are read. */
interface Observed {
  readonly probe: unknown;
  whatWasRead(): unknown;
}

function observe(value: unknown, reduction: Reduction, depthLeft: number): Observed {
  if (typeof value !== "object" || depthLeft === 0)
    return { probe: value, whatWasRead: () => value };
  const items = containedItems(value)?.map((item) => observe(item, reduction, depthLeft - 1));
  if (items !== undefined) {
    const probes = items.map(({ probe }) => probe);
    const readItems = () => items.map((item) => item.whatWasRead());
    return { probe: withItems(value, probes), whatWasRead: () => withItems(value, readItems()) };
  }
  // An instance without public fields stays as it is, so that the codec can refuse it or call its `toJSON`.
  const isOpened = (fields: object): boolean =>
    isPlainObject(fields) || (reduction === "omit" && Object.keys(fields).length > 0);
  if (!hasFields(value) || !isOpened(value)) {
    return { probe: copyValue(value), whatWasRead: () => value };
  }
  const read = new Map<string, Observed>();
  const probe = {};
  for (const key of Object.keys(value)) {
    const settle = (item: unknown): unknown => {
      Object.defineProperty(probe, key, { value: item, writable: true });
      return item;
    };
    const get = (): unknown => {
      const field = read.get(key) ?? observe(value[key], reduction, depthLeft - 1);
      read.set(key, field);
      return field.probe;
    };
    Object.defineProperty(probe, key, { get, set: settle, enumerable: true, configurable: true });
  }
  const whatWasRead = (): unknown => {
    const keys = Object.keys(value).filter((key) => reduction === "blank" || read.has(key));
    return Object.fromEntries(
      keys.map((key) => [key, read.has(key) ? read.get(key)?.whatWasRead() : null]),
    );
  };
  return { probe, whatWasRead };
}
