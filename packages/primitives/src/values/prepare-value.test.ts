import { type } from "arktype";
import { type as type2 } from "arktype2";
import { Schema as Effect } from "effect";
import fc from "fast-check";
import * as v from "valibot";
import { describe, expect, it, vi } from "vitest";
import * as z from "zod";
import { binaryValue } from "../../test/values.ts";
import { type Codec, jsonCodec } from "../codec/codec.ts";
import { superjsonCodec } from "../codec/superjson.ts";
import { type Schema, validate } from "../error.ts";
import { encodeOutput, prepareValue } from "./prepare-value.ts";
import { copyValue, isSameValue } from "./value-tree.ts";

/** What the writer gets from the schema, what travels, and what a reader gets. */
function transmit(schema: Schema, input: unknown, codec: Codec = superjsonCodec) {
  const written = prepareValue(schema, codec, input);
  const bytes = codec.encode(written);
  const decode = (): unknown => {
    const decoded = codec.decode(bytes);
    if (!decoded.ok) throw decoded.error;
    return decoded.value;
  };
  const read = validate(schema, decode());
  if (!read.ok) throw read.error;
  return { written, sent: decode(), read: read.value };
}

const handWritten = <Input>(convert: (value: Input) => unknown): Schema => ({
  "~standard": {
    version: 1,
    vendor: "other",
    validate: (value) => ({ value: convert(value as Input) }),
  },
});

const toCents = (euros: number): number => euros * 100;
const cents = z.number().transform(toCents);
const id = z.string().default(() => crypto.randomUUID());
const price = { price: 5 };

class Money {
  readonly #cents: number;
  constructor(euros: number) {
    this.#cents = toCents(euros);
  }
  get cents(): number {
    return this.#cents;
  }
}

const row = { price: 5, password: "secret" };

class Row {
  readonly price = row.price;
  readonly password = row.password;
}

const refusal = expect.objectContaining({ code: "INVALID_VALUE", detail: "converting-schema" });

describe("a conversion is refused", () => {
  let count = 0;
  it.each<[string, Schema, unknown]>([
    ["zod transform", z.object({ price: cents }), price],
    ["zod overwrite", z.number().overwrite(toCents), 5],
    ["zod codec", z.codec(z.string(), z.number(), { decode: Number, encode: String }), "5"],
    ["zod, in a map", z.map(z.string(), cents), new Map([["a", 5]])],
    ["valibot transform", v.pipe(v.number(), v.transform(toCents)), 5],
    ["valibot toDate", v.pipe(v.string(), v.toDate()), "2027-01-01"],
    ["arktype 3 parse", type("string.numeric.parse"), "5"],
    ["arktype 2 pipe", type2({ price: type2("number").pipe(toCents) }), price],
    ["effect", Effect.toStandardSchemaV1(Effect.NumberFromString), "5"],
    ["a default that is converted", id.transform((it) => `#${it}`), undefined],
    ["a default that does not fit", z.string().min(1).default(""), undefined],
    ["a transform that depends on state", z.number().transform(() => ++count), 0],
    ["a new instance", z.number().transform((euros) => new Money(euros)), 5],
    ["instances that differ only in private", z.any().transform((it) => new Money(it)), 5],
  ])("with %s", (_name, schema, input) => {
    expect(() => prepareValue(schema, superjsonCodec, input)).toThrow(refusal);
  });

  it("if the validator changes its argument, and the caller's value stays as it is", () => {
    const inPlace = handWritten((order: { items: { price: number }[] }) => {
      for (const item of order.items) item.price *= 100;
      return order;
    });
    const order = { items: [{ price: 5 }] };
    expect(() => prepareValue(inPlace, superjsonCodec, order)).toThrow(refusal);
    expect(order).toEqual({ items: [price] });
  });

  it("if it changes bytes in place, which the caller gets back as they were", () => {
    const schema = z.array(z.instanceof(Uint8Array).transform((bytes) => bytes.reverse()));
    const value = [Uint8Array.of(7), Uint8Array.of(1, 2)];
    expect(() => prepareValue(schema, superjsonCodec, value)).toThrow(refusal);
    expect(value).toEqual([Uint8Array.of(7), Uint8Array.of(1, 2)]);
  });

  it("but a value that is too deep is not taken for one", () => {
    const Nested: z.ZodType = z.lazy(() => z.array(Nested));
    const deep = JSON.parse("[".repeat(65) + "]".repeat(65));
    expect(() => transmit(Nested, deep)).toThrow("64 levels");
  });
});

it("the schema runs once if its output equals the input, in any order of fields", () => {
  const runs = vi.fn(z.object({ id, at: z.date() })["~standard"].validate);
  const schema: Schema = { "~standard": { version: 1, vendor: "test", validate: runs } };
  prepareValue(schema, superjsonCodec, { at: new Date(0), id: "a" });
  expect(runs).toHaveBeenCalledTimes(1);
});

it("an earlier form is sent in the current form", () => {
  const Current = z.object({ cents: z.number(), currency: z.string() });
  const Former = z
    .object({ price: cents })
    .transform((it) => ({ currency: "EUR", cents: it.price }));
  const current = { cents: 500, currency: "EUR" };
  expect(transmit(z.union([Current, Former]), row)).toEqual({
    written: current,
    sent: current,
    read: current,
  });
});

describe("what a schema normalizes is sent normalized", () => {
  it.each<[string, Schema, unknown, unknown]>([
    ["zod trim", z.string().trim(), " a ", "a"],
    ["zod coerce", z.coerce.date(), 5, new Date(5)],
    ["valibot default", v.object({ n: v.optional(v.number(), 1) }), {}, { n: 1 }],
    ["arktype 3 trim", type("string.trim"), " a ", "a"],
    ["arktype 2 trim", type2("string.trim"), " a ", "a"],
    ["arktype 2 default", type2({ n: "number = 1" }), {}, { n: 1 }],
    ["effect trim", Effect.toStandardSchemaV1(Effect.Trim), " a ", "a"],
  ])("with %s", (_name, schema, input, output) => {
    expect(transmit(schema, input)).toStrictEqual({ written: output, sent: output, read: output });
  });

  it("including fields that the input inherits", () => {
    const schema = z.object({ price: z.number() });
    expect(transmit(schema, Object.create(price)).sent).toEqual(price);
  });

  it("though a field that is stripped has a cycle", () => {
    const cyclic: Record<string, unknown> = { price: 5 };
    cyclic["owner"] = { rows: [cyclic, cyclic] };
    expect(transmit(z.object({ price: z.number() }), cyclic).sent).toEqual(price);
  });

  it("though the schema lets an instance pass that the codec does not restore", () => {
    const schema = z.object({ name: z.string().trim(), extra: z.unknown() });
    const { sent } = transmit(schema, { name: " a ", extra: new Row() });
    expect(sent).toStrictEqual({ name: "a", extra: row });
  });
});

it.each<[string, Schema]>([
  ["zod", z.object({ id, price: z.number() })],
  [
    "valibot",
    v.object({ id: v.optional(v.string(), () => crypto.randomUUID()), price: v.number() }),
  ],
  [
    "arktype",
    type({ "+": "delete", id: ["string", "=", () => crypto.randomUUID()], price: "number" }),
  ],
])("with %s, a generated default is fixed once, and a stripped field is not sent", (_, schema) => {
  const { written, sent, read } = transmit(schema, row);
  expect(sent).toEqual({ ...price, id: expect.any(String) });
  expect(read).toEqual(written);
});

describe("a value that no reader could read is refused", () => {
  class Prices extends Map {}
  const named = z.object({ name: z.string().trim(), row: z.instanceof(Row) });
  it.each<[string, Schema, unknown]>([
    ["an instance", z.instanceof(Row), new Row()],
    ["an instance beside a normalized field", named, { name: " a ", row: new Row() }],
    ["a subclass of Map", z.instanceof(Prices), new Prices()],
    ["a symbol", z.object({ tag: z.symbol() }), { tag: Symbol("tag") }],
  ])("%s", (_name, schema, input) => {
    expect(() => prepareValue(schema, superjsonCodec, input)).toThrow("no reader could read");
    expect(() => encodeOutput(schema, superjsonCodec, input)).toThrow("instance of a class");
  });

  it("a file, with the codec's reason", () => {
    const prepare = () => prepareValue(z.file(), superjsonCodec, new File(["abc"], "a"));
    expect(prepare).toThrow("cannot encode a value of type File");
  });

  it("but an instance that the codec restores is no conversion", () => {
    const value = new URL("https://example.com/");
    const prepared = prepareValue(z.instanceof(URL), superjsonCodec, value);
    expect(prepared).toBe(value);
  });
});

it("readers without a schema get its output, unless the codec would lose its class", () => {
  const bytes = encodeOutput(z.string().trim(), superjsonCodec, " a ");
  expect(superjsonCodec.decode(bytes)).toEqual({ ok: true, value: "a" });
  const rows = z.union([z.instanceof(Row), z.object({}).transform(() => new Row())]);
  expect(transmit(rows, row).read).toBeInstanceOf(Row);
  expect(() => encodeOutput(rows, superjsonCodec, row)).toThrow("instance of a class");
});

describe("a schema that rebuilds an instance", () => {
  class Decimal {
    readonly #text: string;
    constructor(value: Decimal | string) {
      this.#text = typeof value === "string" ? value : value.#text;
    }
    toJSON(): string {
      return this.#text;
    }
  }
  class Person extends Effect.Class<Person>("Person")({ name: Effect.String }) {}
  const decimal = handWritten((it: string) => new Decimal(it));

  it.each<[string, Schema, unknown]>([
    ["Decimal", decimal, "1.5"],
    ["URL", handWritten((it: string) => new URL(it)), "https://example.com/"],
    ["Person", Effect.toStandardSchemaV1(Person), { name: "Ann" }],
  ])("is accepted with an equal %s", (name, schema, input) => {
    const { read } = transmit(schema, input);
    expect(read?.constructor.name).toBe(name);
    expect(JSON.stringify(transmit(schema, read).read)).toBe(JSON.stringify(input));
  });

  it("is refused if the instance differs", () => {
    const longer = handWritten((it: string) => new URL(`${it}a`));
    expect(() => transmit(longer, "https://example.com/")).toThrow(refusal);
  });
});

it("readers without a schema get a caller's instance only if the codec restores it", () => {
  const rows = z.union([z.instanceof(Row), z.object({}).transform(() => new Row())]);
  expect(() => encodeOutput(rows, superjsonCodec, new Row())).toThrow("does not restore");
  expect(() => encodeOutput(z.date(), jsonCodec, new Date(0))).toThrow("does not restore");
  const restored = [new Date(0), new URL("https://example.com/"), new TypeError("no"), /a/];
  expect(() => encodeOutput(z.unknown(), superjsonCodec, restored)).not.toThrow();
  expect(() => encodeOutput(undefined, superjsonCodec, new Row())).not.toThrow();
});

it("a copy is the same value, and a value with one more item is not", () => {
  fc.assert(
    fc.property(binaryValue, (value) => {
      expect(copyValue(value)).toEqual(value);
      expect(isSameValue(copyValue(value), value)).toBe(true);
      expect(isSameValue({ value }, { value, more: 1 })).toBe(false);
      expect(isSameValue([value, value], [value])).toBe(false);
    }),
  );
});

it("a subclass of Array whose slices are frozen travels as a plain array", () => {
  class Decoded extends Array<unknown> {
    override slice(): unknown[] {
      const copy = super.slice();
      Object.freeze(copy);
      return copy;
    }
  }
  const fills = Object.freeze(Decoded.of(Decoded.of<unknown>("a", 5n)));
  const schema = z.array(z.tuple([z.string(), z.bigint()]));
  expect(transmit(schema, fills).read).toStrictEqual([["a", 5n]]);
  expect(() => transmit(z.unknown(), new Decoded(2))).toThrow("an array with holes");
});
