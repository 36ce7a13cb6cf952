import fc from "fast-check";
import SuperJSON from "superjson";
import { describe, expect, inject, it } from "vitest";
import { jsonValue, plainValue, superValue } from "../../test/values.ts";
import { decodeUtf8, encodeUtf8 } from "../bytes.ts";
import { superjsonCodec } from "./superjson.ts";

const roundTrip = (value: unknown): unknown => {
  const decoded = superjsonCodec.decode(superjsonCodec.encode(value));
  if (!decoded.ok) throw decoded.error;
  return decoded.value;
};

describe("superjson", () => {
  it("brings back any value as superjson itself does", { tags: "slow" }, () => {
    fc.assert(
      fc.property(superValue, (value) => {
        expect(roundTrip(value)).toEqual(value);
        expect(roundTrip(value)).toEqual(SuperJSON.parse(SuperJSON.stringify(value)));
      }),
      { numRuns: Math.ceil(inject("fuzzCases") / 2) },
    );
  });

  it("brings back values with objects met twice as superjson itself does", () => {
    fc.assert(
      fc.property(plainValue, fc.date({ noInvalidDate: true }), (plain, at) => {
        const shared = { plain, at };
        const value = { first: shared, second: [shared, at, plain] };
        expect(roundTrip(value)).toEqual(SuperJSON.parse(SuperJSON.stringify(value)));
      }),
    );
  });

  it("keeps the items of a Set in place that are met again", () => {
    const [first, second] = [{ n: 1 }, { n: 2 }];
    const value = { all: new Set([first, second]), first, second };
    expect(roundTrip(value)).toEqual(value);
  });

  it("writes plain JSON byte for byte as superjson does", () => {
    fc.assert(
      fc.property(jsonValue, (value) => {
        expect(decodeUtf8(superjsonCodec.encode(value))).toBe(SuperJSON.stringify(value));
      }),
    );
  });

  it("writes any value byte for byte as superjson does, marks for objects met twice left aside", {
    tags: "slow",
  }, () => {
    fc.assert(
      fc.property(superValue, (value) => {
        const { json, meta } = SuperJSON.serialize(value);
        const marked = meta?.values && { meta: { values: meta.values, v: 1 } };
        const text = decodeUtf8(superjsonCodec.encode(value));
        expect(text).toBe(JSON.stringify({ json, ...marked }));
      }),
      { numRuns: Math.ceil(inject("fuzzCases") / 2) },
    );
  });

  it("writes a value with annotations so that superjson reads it", () => {
    fc.assert(
      fc.property(superValue, (value) => {
        const text = decodeUtf8(superjsonCodec.encode(value));
        expect(SuperJSON.parse(text)).toEqual(value);
      }),
    );
  });

  it("reads what superjson writes, marks for objects met twice left aside", () => {
    const shared = { at: new Date(5) };
    const text = SuperJSON.stringify({ a: shared, b: new Set([shared, { other: 1n }]) });
    expect(text).toContain("referentialEqualities");
    const decoded = superjsonCodec.decode(encodeUtf8(text));
    const value = { a: shared, b: new Set([shared, { other: 1n }]) };
    expect(decoded).toEqual({ ok: true, value });
  });

  it("never applies referentialEqualities", () => {
    const shared = { at: new Date(5) };
    const decoded = superjsonCodec.decode(encodeUtf8(SuperJSON.stringify([shared, shared])));
    expect(decoded).toEqual({ ok: true, value: [shared, shared] });
    expect(decoded.ok && new Set(decoded.value as unknown[]).size).toBe(2);
  });

  it("keeps the types in the result of a toJSON method", () => {
    for (const result of [undefined, new Date(5), { tags: new Set(["a"]) }, Uint8Array.of(1)])
      expect(roundTrip({ toJSON: () => result })).toEqual(result);
  });

  it("writes an object with a toJSON method as its result, whatever its fields hold", () => {
    expect(roundTrip([{ at: new Date(5), toJSON: () => "five" }])).toEqual(["five"]);
  });

  it("brings an object met twice back as two", () => {
    const shared = { n: 1 };
    const [first, second] = roundTrip([shared, shared]) as unknown[];
    expect(first).toEqual(second);
    expect(first).not.toBe(second);
  });

  it("keeps nothing that a program registered with superjson", () => {
    class Account {
      balance = 1;
    }
    SuperJSON.registerClass(Account, "Account");
    const text = SuperJSON.stringify({ a: new Account() });
    expect(superjsonCodec.decode(encodeUtf8(text))).toMatchObject({
      ok: false,
      error: { code: "INVALID_VALUE", detail: "malformed" },
    });
    expect(roundTrip(new Account())).toEqual({ balance: 1 });
    expect(roundTrip(new Account())).not.toBeInstanceOf(Account);
  });
});

const decode = (json: unknown, values: unknown, v: unknown = 1) =>
  superjsonCodec.decode(encodeUtf8(JSON.stringify({ json, meta: { values, v } })));
const malformed = { ok: false, error: { code: "INVALID_VALUE", detail: "malformed" } };

describe("revive", () => {
  it("revives at the root, by path, and along escaped keys", () => {
    expect(decode("5", ["bigint"])).toEqual({ ok: true, value: 5n });
    expect(decode({ a: ["1"] }, { "a.0": ["bigint"] })).toEqual({ ok: true, value: { a: [1n] } });
    const keys = { "a.b": { "c\\": "1" } };
    const value = { "a.b": { "c\\": 1n } };
    expect(decode(keys, { "a\\.b.c\\\\": ["bigint"] })).toEqual({ ok: true, value });
    expect(decode({ "": "1" }, { "": ["bigint"] })).toEqual({ ok: true, value: { "": 1n } });
  });

  it("refuses annotations of what is not there or not an own slot", () => {
    const json = { a: [1], text: "x", own: { date: "2020-01-01T00:00:00.000Z" } };
    const paths = ["b", "a.1", "a.length", "a.-1", "a.00", "text.0", "text.length", "", "a."];
    const inherited = ["toString", "hasOwnProperty.call", "a.push", "own.valueOf"];
    const polluting = ["__proto__", "__proto__.x", "constructor.prototype.x", "own.__proto__.x"];
    const escaped = ["\\u005f_proto__", "\\__proto__", "a\\"];
    for (const path of [...paths, ...inherited, ...polluting, ...escaped]) {
      for (const annotation of [["undefined"], ["set"], { x: ["undefined"] }]) {
        expect(decode(json, { [path]: annotation })).toMatchObject(malformed);
      }
    }
    expect(Reflect.ownKeys(Object.prototype)).not.toContain("x");
  });

  it("refuses to look inside what is revived already", () => {
    const json = { list: ["1"], text: "1" };
    expect(decode(json, { list: ["set"], "list.0": ["bigint"] })).toMatchObject(malformed);
    expect(decode(json, { list: { 0: ["bigint"] }, "list.0": ["bigint"] })).toMatchObject(
      malformed,
    );
    const values = { a: [{ n: "1" }] };
    expect(decode(values, { a: ["set", { "0.n": ["bigint"] }] })).toMatchObject({ ok: true });
  });

  it("refuses types that would run code or reach a registry", () => {
    for (const kind of ["class", "symbol", "custom", "typed-array", "Function", "__proto__"]) {
      expect(decode("x", [kind])).toMatchObject(malformed);
      for (const name of ["Account", "Function", "Object", "constructor", "BigInt64Array", null]) {
        expect(decode([1], [[kind, name]])).toMatchObject(malformed);
      }
    }
  });

  it("revives each kind only from what its writer makes of it", () => {
    const kinds = {
      bigint: [5, "0x10", "1.5", "", " 1", "1n", "9".repeat(20_000), [1], null],
      undefined: [5, "", {}],
      number: [5, "5", "nan", null, {}],
      Date: [5, "x", null, ["2020"], {}],
      regexp: [5, "/(/", "/a/zz", null],
      URL: [5, "not a url", null],
      set: ["text", 4, null, { length: 4_000_000_000 }],
      map: ["text", 4, [4], ["ab"], [{ 0: 1, 1: 2 }], null],
      Error: [
        "text",
        null,
        [],
        { name: "n" },
        { name: 1, message: "m" },
        { name: "n", message: {} },
      ],
    };
    for (const [kind, jsons] of Object.entries(kinds)) {
      for (const json of jsons) {
        const outcome = decode(json, [kind]);
        expect(`${kind} ${JSON.stringify(json).slice(0, 30)} ${outcome.ok}`).toMatch(/ false$/);
        expect(outcome).toMatchObject(malformed);
      }
    }
  });

  it("never allocates what a number asks for", () => {
    for (const json of [4_000_000_000, "4000000000", { length: 4_000_000_000 }]) {
      for (const name of ["Uint8Array", "Float64Array"]) {
        expect(decode(json, [["typed-array", name]])).toMatchObject(malformed);
      }
    }
    expect(decode({ a: [] }, { "a.4294967294": ["undefined"] })).toMatchObject(malformed);
    expect(decode([1, 300], [["typed-array", "Uint8Array"]])).toEqual({
      ok: true,
      value: Uint8Array.of(1, 44),
    });
  });

  it("makes errors with the writer's name and no frames of ours", () => {
    const decoded = decode({ name: "Own", message: "m", cause: "1" }, [
      "Error",
      { cause: ["bigint"] },
    ]);
    const error = decoded.ok ? decoded.value : undefined;
    expect(error).toBeInstanceOf(Error);
    expect(error).toMatchObject({ name: "Own", message: "m", cause: 1n, stack: "Own: m" });
  });

  it("refuses an envelope or annotations of another form", () => {
    for (const text of ["1", "[]", "null", "{}", '{"meta":{"v":1}}', '{"json":1,"meta":null}']) {
      expect(superjsonCodec.decode(encodeUtf8(text))).toMatchObject(malformed);
    }
    for (const values of [
      null,
      1,
      "text",
      [],
      [[]],
      [null],
      { a: null },
      { a: "Date" },
      { a: 1 },
    ]) {
      expect(decode({ a: "1" }, values)).toMatchObject(malformed);
    }
    expect(decode("5", ["bigint"], 0)).toMatchObject(malformed);
    expect(superjsonCodec.decode(encodeUtf8('{"json":1,"meta":{"v":1}}'))).toEqual({
      ok: true,
      value: 1,
    });
  });
});
