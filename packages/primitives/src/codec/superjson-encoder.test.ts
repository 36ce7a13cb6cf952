import { describe, expect, it } from "vitest";
import { isMosaikError } from "../error.ts";
import { superjsonCodec } from "./superjson.ts";

const detailOf = (value: unknown): string => {
  try {
    superjsonCodec.encode(value);
    return "ok";
  } catch (error) {
    return isMosaikError(error) ? String(error.detail) : String(error);
  }
};

describe("the superjson encoder", () => {
  it("refuses cycles through every kind of container", () => {
    const array: unknown[] = [new Date(0)];
    array.push(array);
    const object: { at: Date; self?: unknown } = { at: new Date(0) };
    object.self = object;
    const map = new Map<unknown, unknown>();
    map.set("self", map);
    const key = new Map<unknown, unknown>();
    key.set(key, 1);
    const set = new Set<unknown>();
    set.add(set);
    const error = new Error("e");
    error.cause = error;
    for (const cycle of [array, object, map, key, set, error]) {
      expect(detailOf(cycle)).toBe("too-deep");
      expect(() => superjsonCodec.encode(cycle)).toThrow("64 levels");
    }
  });

  it("refuses depth by the JSON that it writes, where a Map takes two levels", () => {
    const maps = (levels: number): unknown =>
      levels === 0 ? 1 : new Map([["inner", maps(levels - 1)]]);
    expect(superjsonCodec.decode(superjsonCodec.encode(maps(32))).ok).toBe(true);
    expect(detailOf(maps(33))).toBe("too-deep");
    const sets = (levels: number): unknown => (levels === 0 ? 1 : new Set([sets(levels - 1)]));
    expect(superjsonCodec.decode(superjsonCodec.encode(sets(64)))).toMatchObject({ ok: true });
    expect(detailOf(sets(65))).toBe("too-deep");
  });

  it("refuses keys that reach a prototype, also below a class that writes itself", () => {
    const bad: unknown = JSON.parse('{"constructor":1}');
    class Own {
      toJSON(): unknown {
        return bad;
      }
    }
    for (const value of [[bad, 1n], new Set([bad]), new Map([[bad, 1]]), [new Own()]]) {
      expect(detailOf(value)).toBe("forbidden-key");
    }
    expect(detailOf(new Map([["constructor", 1]]))).toBe("ok");
  });

  it("refuses what superjson would write as something else", () => {
    const named = Object.assign(new Error("e"), { name: 5 });
    const numbered = Object.assign(new Error("e"), { message: 5 });
    for (const value of [() => {}, Symbol("s"), named, numbered, 10n ** 20_000n]) {
      expect(detailOf(value)).toBe("unencodable");
    }
    expect(detailOf({ toJSON: () => Promise.resolve() })).toBe("unencodable");
  });

  it("refuses an array with holes", () => {
    // biome-ignore lint/suspicious/noSparseArray: the hole is the point
    expect(detailOf([1, , 3])).toBe("unencodable");
  });

  it("writes an instance of a class as a plain object whose fields keep their types", () => {
    class Reading {
      readonly value: unknown;
      constructor(value: unknown) {
        this.value = value;
      }
    }
    for (const value of [new Date(0), { of: new Map() }, Uint8Array.of(1), undefined]) {
      const decoded = superjsonCodec.decode(superjsonCodec.encode([new Reading(value)]));
      expect(decoded).toStrictEqual({ ok: true, value: [{ value }] });
    }
  });

  it("refuses an invalid Date and objects whose content it cannot see, wherever they are", () => {
    class Secret {
      readonly #content = 1;
      get content(): number {
        return this.#content;
      }
    }
    class Lines {
      readonly state = {};
      async *[Symbol.asyncIterator]() {}
    }
    const builtIn = [Promise.resolve(1), new WeakMap(), new Blob(["a"]), new ReadableStream()];
    const others = [new Headers({ a: "b" }), new Map().keys(), new Secret(), new Lines()];
    for (const value of [new Date(Number.NaN), ...builtIn, ...others]) {
      for (const holder of [value, [value], { a: { value } }, new Map([[1, value]])]) {
        expect(detailOf(holder)).toBe("unencodable");
        expect(() => superjsonCodec.encode(holder)).toThrow("superjson cannot encode a");
      }
    }
  });
});
