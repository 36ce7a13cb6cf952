// acorn only parses the text. Nothing is evaluated: this file builds a value from the few kinds of nodes that it knows.

import { createBinary, decodeHex } from "@mosaik/primitives/internal";
import {
  type AnyNode,
  getLineInfo,
  type Literal,
  type NewExpression,
  type ObjectExpression,
  parse,
} from "acorn";
import { typeOf, writeLiteral } from "./write-literal.ts";

const constants = new Map<string, unknown>([
  ["undefined", undefined],
  ["NaN", Number.NaN],
  ["Infinity", Number.POSITIVE_INFINITY],
]);

/**
 * Reads a value as `writeLiteral` writes it. JSON is a part of that syntax, which also has these forms:
 *
 * - `7n`, `undefined`, `NaN`, `-Infinity` and `-0`
 * - `new Date("2026-01-31T12:00:00Z")`, `new Map([["day", 100n]])` and `new Set(["a"])`
 * - `Uint8Array.fromHex("01ff")`, and likewise `Buffer`, `ArrayBuffer` and `DataView`
 * - `new Float64Array([1.5, 2])`, and likewise the other typed arrays
 * - `new RegExp("a+", "i")`, `new URL("https://example.com/")` and `new Error("late", { name: "TypeError" })`
 *
 * @param subject - what errors call the text, such as "the value".
 * @throws `RangeError` for anything else, and wherever JavaScript would silently make another value than the text says.
 */
export function readLiteral(text: string, subject = "the value"): unknown {
  if (text.trim() === "") throw new RangeError(`${subject} is empty`);
  // Without the parentheses, an object would be a block.
  const source = `(${text}\n)`;
  try {
    const { body } = parse(source, { ecmaVersion: "latest", sourceType: "module" });
    const [statement] = body;
    if (body.length !== 1 || statement?.type !== "ExpressionStatement")
      throw new SyntaxError("it must be a single value");
    return read(statement.expression);
  } catch (cause) {
    if (!(cause instanceof Error)) throw cause;
    const offset = Math.min(Number(Reflect.get(cause, "pos") ?? 0), text.length);
    const place = text.includes("\n") ? ` in line ${getLineInfo(source, offset).line}` : "";
    const problem = cause.message.replace(/ \(\d+:\d+\)$/, "").slice(0, 300);
    throw new RangeError(`${subject} is refused${place}: ${problem.toWellFormed()}`, { cause });
  }
}

function read(node: AnyNode): unknown {
  try {
    return build(node);
  } catch (error) {
    // The innermost node gives the position, in the field that the errors of acorn have.
    if (error instanceof Error && !("pos" in error)) Object.assign(error, { pos: node.start });
    throw error;
  }
}

function build(node: AnyNode): unknown {
  switch (node.type) {
    case "Literal":
      return readScalar(node);
    case "Identifier":
      if (constants.has(node.name)) return constants.get(node.name);
      throw new SyntaxError(`${node.name} is not a value; a string needs quotes`);
    case "UnaryExpression": {
      const operand = node.operator === "-" ? read(node.argument) : undefined;
      if (typeof operand === "number" || typeof operand === "bigint") return -operand;
      break;
    }
    case "ArrayExpression":
      return node.elements.map((element) => {
        if (element === null) throw new SyntaxError("an array has a comma too many");
        return read(element);
      });
    case "ObjectExpression":
      return readObject(node);
    case "NewExpression":
      return construct(node);
    case "CallExpression": {
      const { callee } = node;
      if (callee.type !== "MemberExpression" || callee.computed) break;
      const type = nameOf(callee.object);
      if (!createBinary(type, new ArrayBuffer(0)) || nameOf(callee.property) !== "fromHex") break;
      const [hex, ...rest] = node.arguments.map(read);
      const isHex = typeof hex === "string" && hex.length % 2 === 0 && !/[^\da-f]/i.test(hex);
      const bytes = isHex && rest.length === 0 ? decodeHex(hex.toLowerCase()) : undefined;
      if (!bytes) throw new SyntaxError("fromHex takes two hexadecimal digits for each byte");
      return createBinary(type, new Uint8Array(bytes).buffer);
    }
  }
  throw new SyntaxError('write a literal, such as "text", 7, 7n or new Date("2026-01-31")');
}

function nameOf(node: AnyNode): string {
  return node.type === "Identifier" ? node.name : "";
}

function readScalar({ value, raw = "", regex }: Literal): unknown {
  // acorn gives `null` for a pattern that this version of Node.js does not know.
  if (regex !== undefined) return new RegExp(regex.pattern, regex.flags);
  if (typeof value === "string") {
    for (const [sequence] of raw.matchAll(/\\./gs))
      if (!/["'\\/bfnrtvux0]$/.test(sequence))
        throw new SyntaxError(`${sequence} would lose its backslash; write \\${sequence}`);
  }
  if (typeof value !== "number") return value;
  const typed = raw.replaceAll("_", "");
  if (/^0[box]/i.test(typed)) throw new SyntaxError(`write ${raw} as a decimal number`);
  const isExactInteger =
    /^\d+$/.test(typed) && Number.isFinite(value) && BigInt(typed) === BigInt(value);
  if (isExactInteger || digitsOf(typed) === digitsOf(String(value))) return value;
  throw new RangeError(`${raw} would lose digits and become ${value}; use a bigint or a string`);
}

/** The significant digits of a decimal number and their exponent, which are the same however it is written. */
function digitsOf(decimal: string): string {
  const [mantissa = "", exponent = "0"] = decimal.toLowerCase().split("e");
  const [whole = "", fraction = ""] = mantissa.split(".");
  const digits = whole + fraction;
  const first = digits.search(/[^0]/);
  if (first < 0) return "0";
  let end = digits.length;
  while (digits[end - 1] === "0") end--;
  return `${digits.slice(first, end)}e${Number(exponent) + whole.length - first}`;
}

function readObject({ properties }: ObjectExpression): object {
  const fields = properties.map((property): [string, unknown] => {
    if (property.type !== "Property" || property.computed || property.shorthand)
      throw new SyntaxError("a field is written as name: value");
    return [nameOf(property.key) || String(read(property.key)), read(property.value)];
  });
  throwIfRepeated(fields.map(([name]) => name));
  // Unlike an assignment, this makes `__proto__` an ordinary field, which the codecs then refuse.
  return Object.fromEntries(fields);
}

/** JavaScript would keep only one of two equal keys or members. */
function throwIfRepeated(keys: readonly unknown[]): void {
  const seen = new Set<unknown>();
  for (const key of keys) {
    if (Object.is(key, -0)) throw new RangeError("-0 would become 0 in a Map or a Set");
    if (seen.has(key)) throw new RangeError(`${writeLiteral(key)} occurs twice`);
    seen.add(key);
  }
}

function construct(node: NewExpression): unknown {
  const type = nameOf(node.callee);
  const given = node.arguments.map(read);
  const [first, second] = given;
  const is = (...forms: string[]) => forms.includes(given.map(typeOf).join());
  const expected = (example: string) => new SyntaxError(`write new ${type}(${example})`);
  const items: unknown[] = Array.isArray(first) ? first : [];
  switch (type) {
    case "Date":
      if (!is("string")) throw expected('"2026-01-31T12:00:00Z"');
      return readDate(String(first));
    case "URL":
      if (!is("string")) throw expected('"https://example.com/"');
      return new URL(String(first));
    case "RegExp":
      if (!is("string", "string,string")) throw expected('"pattern", "flags"');
      return new RegExp(String(first), String(second ?? ""));
    case "Error": {
      const { name = "Error", cause, ...rest }: Record<string, unknown> = Object(second);
      if (
        !is("string", "string,object") ||
        typeof name !== "string" ||
        Object.keys(rest).length > 0
      )
        throw expected('"message", { name: "TypeError", cause: 7 }');
      return Object.assign(new Error(String(first), cause === undefined ? {} : { cause }), {
        name,
      });
    }
    case "Set":
      if (!is("", "array")) throw expected("[1, 2]");
      throwIfRepeated(items);
      return new Set(items);
    case "Map":
      if (!is("", "array") || !items.every(isPair)) throw expected('[["key", 1], ["other", 2]]');
      throwIfRepeated(items.map(([key]) => key));
      return new Map(items);
  }
  const empty = createBinary(type, new ArrayBuffer(0));
  if (empty === undefined) throw new SyntaxError(`the type ${type} cannot be stored`);
  if (!("BYTES_PER_ELEMENT" in empty)) throw new SyntaxError(`write ${type}.fromHex("01ff")`);
  if (!is("array")) throw expected("[1, 2]");
  const buffer = new ArrayBuffer(items.length * Number(empty.BYTES_PER_ELEMENT));
  const array: Record<number, unknown> = Object(createBinary(type, buffer));
  for (const [at, item] of items.entries()) {
    array[at] = item;
    if (!Object.is(array[at], item))
      throw new RangeError(`${writeLiteral(item)} would become ${array[at]} in a ${type}`);
  }
  return array;
}

function isPair(item: unknown): item is [unknown, unknown] {
  return Array.isArray(item) && item.length === 2;
}

/** `new Date` takes 30 February for 2 March, and a time without a zone for the local time of the server. */
function readDate(text: string): Date {
  const form =
    /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)(?:T\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?(?:Z|[+-]\d\d:\d\d))?$/;
  const [, day] = form.exec(text) ?? [];
  if (day === undefined)
    throw new RangeError(
      `"${text}" must be a day, or a time with its zone and at most milliseconds, such as "2026-01-31T12:00:00Z"`,
    );
  const date = new Date(text);
  if (Number.isNaN(date.getTime()) || !new Date(day).toJSON()?.startsWith(day))
    throw new RangeError(`the date "${text}" does not exist`);
  return date;
}
