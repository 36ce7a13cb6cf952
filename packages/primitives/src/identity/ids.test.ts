import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { concatBytes, encodeHex, encodeUtf8 } from "../bytes.ts";
import {
  decodeId,
  digest,
  encodeId,
  isId,
  networkId,
  peerId,
  sha256,
  shortId,
  streamId,
} from "./ids.ts";

describe("digest", () => {
  it("is the same today as when it was first written to a wire", () => {
    expect(digest("example")).toMatchInlineSnapshot(
      `"6779e7bbc99a7ff14a60ebc8e5e2192e51359965d5a82e877fa31f9dc4153f94"`,
    );
    expect(digest("example", "a", Uint8Array.of(1, 2))).toMatchInlineSnapshot(
      `"08642d0f563e423fa154f57f98867b91be0aef9c9ceec81a4ccf87a8436c8d1d"`,
    );
  });

  it("differs between any two lists of parts, however they run together", () => {
    const parts = fc.array(fc.constantFrom("", "a", "b", "ab", "\0"), { maxLength: 4 });
    fc.assert(
      fc.property(parts, parts, (left, right) => {
        const same = JSON.stringify(left) === JSON.stringify(right);
        expect(digest("test", ...left) === digest("test", ...right)).toBe(same);
      }),
    );
  });

  it("differs between domains, also where the domain swallows a part", () => {
    expect(digest("ab")).not.toBe(digest("a", "b"));
    expect(digest("a", "b")).not.toBe(digest("b", "a"));
  });

  it("takes a text as its UTF-8 bytes", () => {
    expect(digest("test", "é")).toBe(digest("test", concatBytes(encodeUtf8("é"))));
  });
});

describe("sha256", () => {
  it("gives what FIPS 180-4 says", () => {
    expect(encodeHex(sha256(encodeUtf8("abc")))).toBe(
      "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
    );
  });
});

describe("ids", () => {
  it("are the same today as when they were first written to a wire", () => {
    expect(networkId("weather")).toMatchInlineSnapshot(
      `"5a82e7d7855fda4b548185e96e6b36ad7e2ada6ab2d52f5ccf4d202e48d81be7"`,
    );
    expect(streamId("weather")).toMatchInlineSnapshot(
      `"f88a775dea4b7552c984710dfb192165085f109523bf3ade038f2ac675e19f1b"`,
    );
  });

  it("of different kinds never meet, whatever their names", () => {
    fc.assert(
      fc.property(fc.string(), fc.string(), (left, right) => {
        expect(networkId(left) === String(streamId(right))).toBe(false);
        expect(networkId(left) === networkId(right)).toBe(left === right);
      }),
    );
  });

  it("work as keys of a Map", () => {
    const map = new Map([[streamId("a"), 1]]);
    expect(map.get(streamId("a"))).toBe(1);
  });

  it("of peers are their public keys", () => {
    const key = Uint8Array.from({ length: 32 }, (_, index) => index);
    expect(encodeId(peerId(key))).toEqual(key);
    expect(shortId(peerId(key))).toBe("00010203");
  });

  it("take 32 bytes, come back the same, and refuse any other length", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (bytes) => {
        if (bytes.byteLength === 32) expect(encodeId(decodeId(bytes))).toEqual(bytes);
        else expect(() => decodeId(bytes)).toThrow(RangeError);
      }),
    );
  });
});

describe("isId", () => {
  it("takes 64 lower-case digits and nothing else", () => {
    const id = networkId("weather");
    expect(isId(id)).toBe(true);
    const bad = [
      "",
      id.toUpperCase(),
      id.slice(1),
      `${id}0`,
      `${id}\n`,
      `${id.slice(1)}g`,
      `0x${id}`,
    ];
    for (const text of bad) expect(isId(text)).toBe(false);
  });
});
