import { jsonCodec, rawCodec } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import { frame, frameHeaderBytes, frameKinds } from "@mosaik/transport/advanced";
import fc from "fast-check";
import { describe, expect, inject, it } from "vitest";
import { decodeCheckpoint, decodeEntry, encodeEntry } from "./view-state.ts";

describe("an encoded entry", () => {
  it("does not keep the checkpoint from which it was read", () => {
    const bytes = encodeEntry({ key: "a", value: Uint8Array.of(1, 2) }, rawCodec);
    const entry = decodeEntry(bytes.subarray(frameHeaderBytes), rawCodec);
    expect(entry?.value.buffer.byteLength).toBe(2);
  });

  it("decodes to the same entry", () => {
    const value = fc.jsonValue().filter(isEncodable); // a key could reach a prototype
    fc.assert(
      fc.property(fc.record({ key: fc.string(), value }), (entry) => {
        const bytes = encodeEntry(entry, jsonCodec).subarray(frameHeaderBytes);
        expect(JSON.stringify(decodeEntry(bytes, jsonCodec))).toBe(JSON.stringify(entry));
      }),
    );
  });

  it("is rejected if it is invalid, without an exception", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        expect(() => decodeEntry(bytes, jsonCodec)).not.toThrow();
      }),
      { numRuns: inject("fuzzCases") },
    );
    const overlong = Uint8Array.from([0xff, 0xff, 0x61, 1]);
    expect(decodeEntry(overlong, jsonCodec)).toBeUndefined();
  });
});

it("a checkpoint in a later format is refused with both formats", () => {
  const checkpoint = frame(frameKinds.data, msgpackCodec.encode([2, 0, 0, []]));
  expect(() => decodeCheckpoint(checkpoint, jsonCodec).next()).toThrow(
    "the checkpoint has format 2, and this release reads format 1",
  );
});

function isEncodable(value: unknown): boolean {
  try {
    jsonCodec.encode(value);
    return true;
  } catch {
    return false;
  }
}
