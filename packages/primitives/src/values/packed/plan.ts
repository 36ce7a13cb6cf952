// Reads the definition of a Zod 4 schema, and puts together the parts that write and read its values. A type, a class
// or a check that is not named here or in `checking-schema.ts` leaves the whole schema without a packed form, and so
// does a field that `zod-fields.ts` does not list.

import { codecDepthMax, isForbiddenKey } from "../../codec/codec.ts";
import type { Schema } from "../../error.ts";
import {
  checksScalar,
  isScalar,
  isUnderstood,
  onlyChecks,
  type ZodNode,
} from "../checking-schema.ts";
import { misfit } from "./buffers.ts";
import { array, map, record, recordKeyLengthMax, set, tuple } from "./containers.ts";
import { object } from "./object.ts";
import type { Part } from "./part.ts";
import { anything, bigint, binary, boolean, date, number, oneOf, string } from "./scalars.ts";
import { choice, defaulted, inOrder, orEmpty, restricted, sized, validated } from "./wrappers.ts";

/** How the values of a schema are packed. */
export interface Plan {
  readonly part: Part;
  /** Describes the layout of the bytes. */
  readonly text: string;
  /** The most bytes that a value takes as superjson, without its strings and the items of its lists. */
  readonly bytes: number;
}

/** Returns `undefined` if the schema has no packed form. It runs no check and no default. */
export function planOf(schema: Schema): Plan | undefined {
  try {
    // An object that only inherits from a schema may validate in its own way.
    if (schema["~standard"].vendor !== "zod" || !Object.hasOwn(schema, "_zod")) return undefined;
    const root = { pathBytes: 0, depth: 0, isValidated: false, seesCopy: !onlyChecks(schema) };
    return plan(schema as ZodSchema, root); // it has `_zod`
  } catch {
    return undefined; // Besides `misfit`, a getter of a shape may throw, which validation reports.
  }
}

type ZodSchema = Schema & ZodNode;

interface Place {
  /** The most bytes of the path by which superjson annotates a value here. */
  readonly pathBytes: number;
  /** How many schemas contain this place. */
  readonly depth: number;
  /** True if Zod validates a value that contains this place. */
  readonly isValidated: boolean;
  /** True if `prepareValue` gives the schema a copy of its input, which lacks the fields that are not enumerable. */
  readonly seesCopy: boolean;
  /** True if the value here may be a part of a default. */
  readonly isInDefault?: boolean;
}

/** Ends the search in a recursive schema. Even if each level is a map, which counts twice, the default codec allows it. */
const depthMax = 24;
/** Limits the work for a schema that uses the same parts many times. */
const textLengthMax = 65_536;
/** The most bytes of a scalar in superjson, with its punctuation and its annotation, but without its path. */
const scalarBytes = 72;
const indexBytes = 8;

/** The classes whose rules the parts restate. */
const restatedClasses =
  /^\$?Zod(Mini)?(String|Number|Boolean|BigInt|Date|Null|Enum|Literal|Unknown|Any|Optional|Nullable|Default|Array|Set|Map|Record|Object|DiscriminatedUnion)$/;

/** @throws `misfit` if the schema has no packed form. */
function plan(node: ZodNode, place: Place): Plan {
  const { def } = node._zod;
  if (!isUnderstood(node) || place.depth >= depthMax) throw misfit;
  const schema = node as ZodSchema; // every schema of Zod is a Standard Schema
  const bounds = restatedClasses.test(node.constructor.name) ? sizeBoundsOf(node) : undefined;
  const isRestated = bounds !== undefined && !(def.type === "record" && def.keyType._zod.values);
  if (!isRestated && !onlyChecks(schema) && !checksScalar(node)) throw misfit;
  const isValidated = place.isValidated || !isRestated;
  const inner = planType(node, { ...place, depth: place.depth + 1, isValidated });
  if (inner.text.length > textLengthMax) throw misfit;
  let { part } = inner;
  if (!isValidated && bounds && def.checks?.length) part = sized(part, bounds.least, bounds.most);
  if (isValidated && !place.isValidated) part = validated(part, schema, place.seesCopy);
  return {
    part,
    text: `${def.type}(${inner.text})`,
    bytes: inner.bytes + scalarBytes + place.pathBytes,
  };
}

/** Returns `undefined` if the schema has any check but bounds on the size of an array, a set or a map. */
function sizeBoundsOf({ _zod: { def } }: ZodNode): { least: number; most: number } | undefined {
  let [least, most] = [0, Infinity];
  for (const { _zod } of def.checks ?? []) {
    const { check = "", fn, minimum, maximum, length, size } = _zod.def;
    const isBound = /^((min|max)_(length|size)|(length|size)_equals)$/.test(check) && !fn;
    if (!isBound || !/^(array|set|map)$/.test(def.type)) return undefined;
    least = Math.max(least, minimum ?? length ?? size ?? 0);
    most = Math.min(most, maximum ?? length ?? size ?? Infinity);
  }
  return { least, most };
}

function planType(node: ZodNode, place: Place): Plan {
  const { def, values = [] } = node._zod;
  const leaf = (part: Part): Plan => ({ part, text: "", bytes: 0 });
  switch (def.type) {
    case "string":
    case "template_literal":
      return leaf(string);
    case "number":
      return leaf(number);
    case "boolean":
      return leaf(boolean);
    case "bigint":
      return leaf(bigint);
    case "date":
      return leaf(date);
    case "custom":
      return leaf(binary); // `onlyChecks` allows no other
    case "unknown":
    case "any":
      return leaf(anything(codecDepthMax - 2 * place.depth, place.pathBytes));
    case "null":
    case "enum":
    case "literal": {
      const list = [...values];
      if (list.some((value) => value === undefined)) throw misfit;
      const texts = list.map((value) => JSON.stringify(`${typeof value} ${String(value)}`));
      const bytes = texts.reduce((most, text) => Math.max(most, 3 * text.length), 0);
      return { part: oneOf(list), text: texts.join(), bytes };
    }
    case "optional":
    case "nullable": {
      const inner = plan(def.innerType, place);
      if (def.type === "optional" && hasDefault(node)) return inner;
      return { ...inner, part: orEmpty(inner.part, def.type === "nullable" ? null : undefined) };
    }
    case "nonoptional":
      return plan(def.innerType, place);
    case "default": {
      const inner = plan(def.innerType, { ...place, isInDefault: true });
      // Zod does not parse a default. If parsing could strip, add or reorder its fields, `prepareValue` must decide.
      const mayChange = /(object|default|keys)\(/.test(inner.text);
      const generate = mayChange ? undefined : () => def.defaultValue;
      return { ...inner, part: defaulted(inner.part, generate) };
    }
    case "object":
      return planObject(node, place);
    case "union":
      return planUnion(node, place);
    default:
      return planContainer(node, place);
  }
}

/** True if a schema replaces `undefined` with a default. */
function hasDefault({ _zod: { def } }: ZodNode): boolean {
  const isWrapper = def.type === "optional" || def.type === "nullable";
  return isWrapper ? hasDefault(def.innerType) : def.type === "default";
}

function inside(place: Place, pathBytes: number): Place {
  return { ...place, pathBytes: place.pathBytes + pathBytes };
}

function planContainer({ _zod: { def } }: ZodNode, place: Place): Plan {
  const inList = inside(place, indexBytes);
  switch (def.type) {
    case "array": {
      const item = plan(def.element, inList);
      return { part: array(item.part, item.bytes), text: item.text, bytes: 0 };
    }
    case "tuple": {
      if (def.rest || def.items.length === 0) throw misfit;
      const items = def.items.map((item) => plan(item, inList));
      return {
        part: tuple(items.map(({ part }) => part)),
        text: items.map(({ text }) => text).join(),
        bytes: items.reduce((sum, { bytes }) => sum + bytes, 0),
      };
    }
    case "set": {
      if (hasDefault(def.valueType)) throw misfit; // The default could equal another member.
      const item = plan(def.valueType, inList);
      return { part: set(item.part, item.bytes), text: item.text, bytes: 0 };
    }
    case "map": {
      if (hasDefault(def.keyType)) throw misfit;
      const inEntry = inside(inList, indexBytes);
      const [key, item] = [plan(def.keyType, inEntry), plan(def.valueType, inEntry)];
      const part = map(key.part, item.part, key.bytes + item.bytes);
      return { part, text: `${key.text},${item.text}`, bytes: 0 };
    }
    case "record": {
      const hasFixedKeys = def.keyType._zod.values !== undefined;
      const hasTextKeys = /^(string|template_literal)$/.test(def.keyType._zod.def.type);
      if (def.mode === "loose" || !(hasFixedKeys || hasTextKeys)) throw misfit;
      const key = hasFixedKeys ? string : plan(def.keyType, place).part;
      const item = plan(def.valueType, inside(place, 6 * recordKeyLengthMax));
      const text = `${hasFixedKeys ? "keys()," : ""}${item.text}`;
      return { part: record(key, item.part, item.bytes + indexBytes), text, bytes: 0 };
    }
    default:
      throw misfit;
  }
}

function planObject({ _zod: { def } }: ZodNode, place: Place): Plan {
  const entries = Object.entries(def.shape);
  const hasOtherKeys =
    Reflect.ownKeys(def.shape).length > entries.length ||
    (def.catchall !== undefined &&
      !(def.catchall._zod.def.type === "never" && isUnderstood(def.catchall)));
  // An object without fields would take no byte.
  if (entries.length === 0 || hasOtherKeys) throw misfit;
  let [text, bytes] = ["", 0];
  const fields = entries.map(([name, field]) => {
    // A reader's schema would find an inherited field where the writer's has found none.
    if (isForbiddenKey(name) || name in Object.prototype) throw misfit;
    const nameBytes = /^\w+$/.test(name) ? name.length + 1 : 6 * name.length + 1;
    const inner = plan(field, inside(place, nameBytes));
    const { optin, optout } = field._zod;
    const mayBeMissing = optin === "optional" && optout === "optional" && !hasDefault(field);
    text += `${JSON.stringify(name)}${mayBeMissing ? "?" : ":"}${inner.text}`;
    bytes += nameBytes + inner.bytes;
    return { name, part: inner.part, mayBeMissing };
  });
  let part = object(fields);
  if (place.isInDefault) part = inOrder(part, Object.keys(def.shape));
  if (place.seesCopy) part = restricted(part, hidesNoField);
  if (def.catchall && !place.isValidated) {
    const names = new Set(fields.map(({ name }) => name));
    part = restricted(part, (input) => {
      for (const name in input) if (!names.has(name)) return false;
      return true;
    });
  }
  return { part, text, bytes };
}

function hidesNoField(input: object): boolean {
  return Object.getOwnPropertyNames(input).length === Object.keys(input).length;
}

function planUnion({ _zod: { def } }: ZodNode, place: Place): Plan {
  const { discriminator, options } = def;
  const plans = options.map((option) => plan(option, place));
  const text = plans.map((one) => one.text).join();
  const bytes = plans.reduce((most, one) => Math.max(most, one.bytes), 0);
  const choices = plans.map((one) => one.part);
  if (discriminator === undefined) {
    if (!options.every(isScalar)) throw misfit;
    // Zod validates the union as a whole, so any option of the right type can carry the value.
    const indexOf = (value: unknown) => options.findIndex((option) => canCarry(option, value));
    return { part: choice(choices, indexOf), text, bytes };
  }
  const tags = options.flatMap((option, index) =>
    [...(option._zod.propValues?.[discriminator] ?? [undefined])].map(
      (tag) => [tag, index] as const,
    ),
  );
  const indices = new Map(tags);
  if (def.unionFallback || indices.size < tags.length || indices.has(undefined)) throw misfit;
  return {
    part: choice(choices, (value) => indices.get(Object(value)[discriminator])),
    text,
    bytes,
  };
}

function canCarry({ _zod: { def, values } }: ZodNode, scalar: unknown): boolean {
  const type = def.type === "template_literal" ? "string" : def.type;
  return values?.has(scalar) ?? typeof scalar === type;
}
