import { describe, expect, it } from "vitest";
import { compileFilter, encodeFilter, readFilter, type StreamFilter } from "./filter.ts";

interface Quote {
  readonly symbol: string;
  readonly price: number;
  readonly at: Date;
  readonly tags: readonly string[];
  readonly venue?: { readonly name: string };
}

const quote: Quote = {
  symbol: "EURUSD",
  price: 1.1,
  at: new Date(1_000),
  tags: ["fx", "major"],
  venue: { name: "LSE" },
};

describe("a filter", () => {
  const cases: readonly [StreamFilter<Quote>, boolean][] = [
    [{}, true],
    [{ symbol: "EURUSD" }, true],
    [{ symbol: "GBPUSD" }, false],
    [{ symbol: "EURUSD", price: { $gt: 1.2 } }, false],
    [{ price: { $gte: 1.1, $lt: 2 } }, true],
    [{ price: { $not: { $gt: 1 } } }, false],
    [{ at: { $gt: new Date(999) } }, true],
    [{ at: new Date(1_000) }, true],
    [{ tags: "fx" }, true],
    [{ tags: { $nin: ["fx"] } }, false],
    [{ symbol: { $in: ["GBPUSD", "EURUSD"] } }, true],
    [{ "venue.name": "LSE" }, true],
    [{ "venue.name": { $ne: "LSE" } }, false],
    [{ venue: { $exists: false } }, false],
    [{ $or: [{ symbol: "GBPUSD" }, { price: { $lt: 2 } }] }, true],
    [{ $nor: [{ symbol: "GBPUSD" }, { price: { $gt: 2 } }] }, true],
  ];
  it.each(cases)("%j matches: %s", (filter, expected) => {
    expect(compileFilter(filter)(quote)).toBe(expected);
    expect(readFilter(encodeFilter(filter))?.matches(quote)).toBe(expected);
  });

  it("never finds a missing field, or one of another type, greater or less", () => {
    for (const operator of ["$gt", "$gte", "$lt", "$lte"]) {
      const matches = compileFilter({ price: { [operator]: 5 } });
      expect([{}, { price: "7" }, { price: null }, null, "text", 7].map(matches)).toEqual(
        Array.from({ length: 6 }, () => false),
      );
    }
  });

  it("sees only the fields that are sent, and never throws", () => {
    const item = Object.defineProperties(
      { tags: ["fx"], text: "abc", bytes: Uint8Array.of(1) },
      {
        hidden: { value: 1 },
        broken: {
          enumerable: true,
          get: () => {
            throw new Error("broken");
          },
        },
      },
    );
    const paths = [
      "hidden",
      "broken",
      "toString.caller",
      "__proto__",
      "tags.length",
      "text.length",
      "bytes.0",
    ];
    expect(paths.filter((path) => compileFilter({ [path]: { $exists: true } })(item))).toEqual([]);
  });

  it("reads each part of an item with cycles only once for each field of a path", () => {
    let reads = 0;
    const friends: unknown[] = [];
    for (let count = 0; count < 3; count++) {
      friends.push({
        get friends() {
          reads++;
          return friends;
        },
      });
    }
    expect(compileFilter({ [`${"friends.".repeat(10)}name`]: "ada" })({ friends })).toBe(false);
    expect(reads).toBe(3 * 9);
  });

  const refused: readonly [unknown, RegExp][] = [
    [{ $where: "this.price > 1" }, /unknown operator "\$where"/],
    [{ symbol: { $regex: "(a+)+$" } }, /unknown operator "\$regex"/],
    [{ venue: { name: "LSE" } }, /unknown operator "name".*"venue.name"/],
    [{ symbol: { $in: "EURUSD" } }, /\$in in a filter needs an array/],
    [{ symbol: { $eq: /x/ } }, /can compare only with/],
    [{ $and: [] }, /at least one filter/],
    [{ symbol: /x/ }, /can compare only with/],
    [{ symbol: undefined }, /can compare only with .* got undefined/],
    [{ at: new Date(Number.NaN) }, /valid date/],
    [{ symbol: {} }, /"symbol" in a filter needs an operator/],
    [{ price: { $not: 5 } }, /"price" in a filter needs an operator/],
    [{ "venue..name": 1 }, /is not a path/],
    [{ [`${"a.".repeat(16)}a`]: 1 }, /at most 16 fields/],
    [{ $or: Array.from({ length: 300 }, () => ({})) }, /at most 256 values/],
    [[], /must be an object/],
    [{ price: { $in: Array.from({ length: 257 }, (_, value) => value) } }, /at most 256 values/],
    [JSON.parse(`${'{"$and":['.repeat(20)}{}${"]}".repeat(20)}`), /at most 8 levels/],
  ];
  it.each(refused)("refuses %j", (filter, message) => {
    expect(() => compileFilter(filter)).toThrow(message);
  });

  it("is left to the consumer if it comes from a release with other operators", () => {
    expect(readFilter(encodeFilter({ symbol: { $like: "EUR%" } }))).toBeUndefined();
  });

  it("has at most 8 KiB", () => {
    expect(() => encodeFilter({ symbol: "x".repeat(9_000) })).toThrow(/at most 8192 are allowed/);
  });
});
