import { type } from "arktype";
import { type as type2 } from "arktype2";
import { Schema as Effect } from "effect";
import fc from "fast-check";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import * as z from "zod";
import { binaryValue } from "../test/values.ts";
import { cborCodec } from "./codec/cbor.ts";
import { type Codec, jsonCodec, rawCodec } from "./codec/codec.ts";
import { superjsonCodec } from "./codec/superjson.ts";
import { type Schema, validate } from "./error.ts";
import { encodeOutput, prepareValue } from "./prepare-value.ts";
import { copyValue, isSameValue } from "./value-tree.ts";

/** What the writer gets from the schema, what travels, and what a reader gets. */
function transmit(schema: Schema, input: unknown, codec: Codec = superjsonCodec) {
  const { value: written, encodedInput } = prepareValue(schema, codec, input);
  const bytes = encodedInput ?? codec.encode(written);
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
const converted = { price: 500 };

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

describe("a conversion is applied once", () => {
  const day = "2027-01-01";
  const effectCents = Effect.Struct({ price: Effect.NumberFromString });
  it.each<[string, Schema, unknown, unknown]>([
    ["zod transform", z.object({ price: cents }), price, converted],
    [
      "zod, in a field named default",
      z.object({ default: cents }),
      { default: 5 },
      { default: 500 },
    ],
    ["zod lazy", z.lazy(() => z.object({ price: cents })), price, converted],
    ["zod overwrite", z.number().overwrite(toCents), 5, 500],
    ["zod codec", z.codec(z.string(), z.number(), { decode: Number, encode: String }), "5", 5],
    ["zod, in a map", z.map(z.string(), cents), new Map([["a", 5]]), new Map([["a", 500]])],
    ["zod, a default that is converted", z.number().default(5).transform(toCents), undefined, 500],
    ["valibot transform", v.pipe(v.number(), v.transform(toCents)), 5, 500],
    ["valibot toDate", v.pipe(v.string(), v.toDate()), day, new Date(day)],
    ["valibot parseJson", v.pipe(v.string(), v.parseJson()), "[1]", [1]],
    ["arktype 3 pipe", type({ price: type("number").pipe(toCents) }), price, converted],
    ["arktype 3 parse", type("string.numeric.parse"), "5", 5],
    ["arktype 2 pipe", type2({ price: type2("number").pipe(toCents) }), price, converted],
    ["effect", Effect.toStandardSchemaV1(effectCents), { price: "5" }, price],
    [
      "another library",
      handWritten((it: typeof price) => ({ price: toCents(it.price) })),
      price,
      converted,
    ],
  ])("with %s", (_name, schema, input, output) => {
    expect(transmit(schema, input)).toStrictEqual({ written: output, sent: input, read: output });
  });

  it("if the validator changes its argument, and the caller's value stays as it is", () => {
    const inPlace = (order: { items: { price: number }[]; at: Date }) => {
      for (const item of order.items) item.price *= 100;
      order.at.setTime(order.at.getTime() + 1);
      return order;
    };
    const shape = z.object({ items: z.array(z.object({ price: z.number() })), at: z.date() });
    for (const schema of [handWritten(inPlace), z.preprocess(inPlace, shape)]) {
      const order = { items: [{ price: 5 }], at: new Date(0) };
      expect(transmit(schema, order).read).toEqual({ items: [converted], at: new Date(1) });
      expect(order).toEqual({ items: [price], at: new Date(0) });
    }
  });

  it("if it returns an instance of a class, even one whose state is private", () => {
    const schemas = [
      z.object({ euros: z.number().default(0) }).transform(({ euros }) => new Money(euros)),
      z
        .union([z.instanceof(Money), z.any().transform(({ euros }) => new Money(euros))])
        .pipe(z.any()),
    ];
    for (const schema of schemas) {
      expect(transmit(schema, { euros: 5 }).read).toHaveProperty("cents", 500);
    }
    const link = z.string().transform((text) => new URL(text));
    expect(transmit(link, "https://example.com/").read).toEqual(new URL("https://example.com/"));
  });

  it("if an instance keeps a part of the input in private", () => {
    class Box {
      readonly #content: unknown;
      constructor(content: unknown) {
        this.#content = content;
      }
      get content(): unknown {
        return this.#content;
      }
    }
    const schema = z.object({ box: z.unknown().transform((content) => new Box(content)) });
    expect(transmit(schema, { box: price }).read).toHaveProperty("box.content", price);
  });

  it("if it returns instances that refer to each other", () => {
    class Folder {
      readonly children: Folder[] = [];
      readonly parent: Folder | undefined;
      constructor(parent?: Folder) {
        this.parent = parent;
        parent?.children.push(this);
      }
    }
    const schema = z.null().transform(() => new Folder(new Folder()));
    expect(transmit(schema, null).read).toHaveProperty("parent.children.length", 1);
  });

  it("if it only changes the order of fields", () => {
    const reversed = z
      .record(z.string(), z.number())
      .transform((fields) => Object.fromEntries(Object.entries(fields).reverse()));
    const { read } = transmit(z.array(reversed), [{ a: 1, b: 2 }]);
    expect(JSON.stringify(read)).toBe('[{"b":2,"a":1}]');
  });

  it("with a codec that sorts fields", () => {
    const { read } = transmit(z.record(z.string(), cents), { b: 1, a: 2 }, cborCodec);
    expect(read).toEqual({ a: 200, b: 100 });
  });

  it("with a codec that could not encode the output", () => {
    const length = z.instanceof(Uint8Array).transform((bytes) => bytes.length);
    expect(transmit(length, new Uint8Array(3), rawCodec).read).toBe(3);
    expect(transmit(z.string().transform(BigInt), "5", jsonCodec).read).toBe(5n);
  });

  it("if it passes parts of the input on without looking at them", () => {
    const schema = z.object({ price: cents, extra: z.unknown() });
    const renamed = schema.transform(({ price, extra }) => new Map([[price, extra]]));
    const extra = { deep: [{ deeper: 1 }] };
    expect(transmit(renamed, { price: 5, extra }).read).toEqual(new Map([[500, extra]]));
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

describe.each<[string, Schema]>([
  ["no conversion", z.object({ id, price: z.number() })],
  ["a conversion", z.object({ id, price: cents })],
  [
    "a renaming",
    z.object({ id, price: cents }).transform(({ id, price }) => ({ id, cents: price })),
  ],
  ["a class", z.object({ id, price: z.number().transform((euros) => new Money(euros)) })],
  [
    "valibot",
    v.object({
      id: v.optional(v.string(), () => crypto.randomUUID()),
      price: v.pipe(v.number(), v.transform(toCents)),
    }),
  ],
  [
    "arktype",
    type({
      "+": "delete",
      id: ["string", "=", () => crypto.randomUUID()],
      price: type("number").pipe(toCents),
    }),
  ],
])("beside %s", (_name, item) => {
  const list = handWritten((items: unknown[]) =>
    items.map((each) => {
      const result = validate(item, each);
      if (!result.ok) throw result.error;
      return result.value;
    }),
  );

  it("a generated default is fixed once, and a stripped field is not sent", () => {
    const { written, sent, read } = transmit(list, [price, { price: 6, password: "secret" }]);
    expect(read).toEqual(written);
    expect(sent).toEqual([5, 6].map((price) => ({ price, id: expect.any(String) })));
  });
});

describe("a stripped field is not sent", () => {
  const Price = z.object({ price: z.number() });
  const Cents = z.object({ price: cents });
  const prices = (rows: readonly { readonly price: number }[]) => rows.map((it) => it.price);
  const inMap = (item: unknown) => new Map([["a", item]]);
  const link = new URL("https://example.com/");
  const money = z.object({ price: z.number().transform((euros) => new Money(euros)) });
  const valibot = v.pipe(
    v.array(v.object({ price: v.number() })),
    v.transform((rows) => prices(rows)),
  );
  const effect = Effect.Struct({ price: Effect.NumberFromString });
  it.each<[string, Schema, unknown, unknown]>([
    ["in a map", z.map(z.string(), Cents), inMap(row), inMap(price)],
    ["in the key of a map", z.map(Cents, z.number()), new Map([[row, 1]]), new Map([[price, 1]])],
    ["in a set", z.set(Cents), new Set([row]), new Set([price])],
    ["in a map, beside a new instance", z.map(z.string(), money), inMap(row), inMap(price)],
    ["from rows that become numbers", z.array(Price).transform(prices), [row], [price]],
    ["from rows that valibot turns into numbers", valibot, [row], [price]],
    ["from instances that become numbers", z.array(Price).transform(prices), [new Row()], [price]],
    [
      "from rows that are filtered",
      z.array(Cents).transform((it) => it.slice(1)),
      [row, row],
      [price, price],
    ],
    [
      "beside a renamed field of effect",
      Effect.toStandardSchemaV1(effect.pipe(Effect.encodeKeys({ price: "euros" }))),
      { euros: "5", password: "secret" },
      { euros: "5" },
    ],
    [
      "beside a URL",
      Cents.extend({ link: z.instanceof(URL) }),
      { ...row, link },
      { ...price, link },
    ],
    [
      "if a transform looks only at keys",
      z.any().transform(Object.keys),
      row,
      { price: null, password: null },
    ],
  ])("%s", (_name, schema, input, expected) => {
    const { written, sent, read } = transmit(schema, input);
    expect(sent).toStrictEqual(expected);
    expect(read).toEqual(written);
  });
});

describe("a generated default is fixed once", () => {
  const generated = { id: expect.any(String) };
  const valibot = v.object({
    id: v.optional(v.string(), () => crypto.randomUUID()),
    price: v.optional(v.pipe(v.string(), v.transform(Number)), "7"),
  });
  it.each<[string, Schema, unknown, unknown]>([
    ["beside a default of a converted field", z.object({ id, p: cents.default(7) }), {}, generated],
    ["beside a default that valibot converts to another type", valibot, {}, generated],
    [
      "in a map",
      z.map(z.string(), z.object({ id, price: cents, tip: cents.default(7) })),
      new Map([["a", price]]),
      new Map([["a", { ...generated, ...price }]]),
    ],
    [
      "in a set",
      z.set(z.object({ id, price: cents })),
      new Set([price]),
      new Set([{ ...generated, ...price }]),
    ],
    [
      "though it comes from a clock that has not moved",
      z.object({ at: z.number().default(() => 1), price: cents.default(7) }),
      {},
      { at: 1 },
    ],
  ])("%s", (_name, schema, input, expected) => {
    const { written, sent, read } = transmit(schema, input);
    expect(sent).toEqual(expected);
    expect(read).toEqual(written);
  });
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
    const schemas: Schema[] = [z.file(), z.file().transform((file) => file.size)];
    for (const schema of schemas) {
      const prepare = () => prepareValue(schema, superjsonCodec, new File(["abc"], "a"));
      expect(prepare).toThrow("cannot encode a value of type File");
    }
  });

  it("but an instance that the codec restores is no conversion", () => {
    const value = new URL("https://example.com/");
    const prepared = prepareValue(z.instanceof(URL), superjsonCodec, value);
    expect(prepared).toEqual({ value, encodedInput: undefined });
  });
});

describe("a value that readers would see differently is refused", () => {
  let count = 0;
  it.each<[string, Schema, unknown]>([
    ["a transform that depends on state", z.number().transform((n) => n + ++count), 1],
    ["a generated default that is converted", z.object({ id: id.transform((it) => `#${it}`) }), {}],
    ["an input that the codec changes", z.instanceof(Row).transform((it) => it.price), new Row()],
  ])("%s", (_name, schema, input) => {
    expect(() => transmit(schema, input)).toThrow("would get a different result");
  });
});

it("readers without a schema get its output, unless the codec would lose its class", () => {
  const bytes = encodeOutput(cents, superjsonCodec, 5);
  expect(superjsonCodec.decode(bytes)).toEqual({ ok: true, value: 500 });
  const money = z.number().transform((euros) => new Money(euros));
  expect(() => encodeOutput(money, superjsonCodec, 5)).toThrow("a value of type Money");
  const rows = z.number().transform(() => new Row());
  expect(() => encodeOutput(rows, superjsonCodec, 5)).toThrow("instance of a class");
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
