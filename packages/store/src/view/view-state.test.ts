import { jsonCodec, rawCodec } from "@mosaik/primitives";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import { frame, frameKinds } from "@mosaik/transport/advanced";
import fc from "fast-check";
import { describe, expect, inject, it } from "vitest";
import { decodeCheckpoint, decodeViewEntries, encodeEntry } from "./view-state.ts";

describe("an encoded entry", () => {
  it("does not keep the chunk in which it arrived", () => {
    const chunk = new Uint8Array(65_536);
    chunk.set(encodeEntry({ key: "a", value: Uint8Array.of(1, 2) }, rawCodec));
    expect(decodeViewEntries(chunk, 1, rawCodec)?.[0]?.value?.buffer.byteLength).toBe(2);
  });

  it("decodes to the same entry, also if it was removed", () => {
    const value = fc.jsonValue().filter(isEncodable); // a key could reach a prototype
    const entries = fc.array(fc.record({ key: fc.string(), value }));
    fc.assert(
      fc.property(entries, fc.string(), (present, gone) => {
        const all = [...present, { key: gone, value: undefined }];
        const frames = all.map((entry) => encodeEntry(entry, jsonCodec));
        const bytes = Uint8Array.from(frames.flatMap((each) => [...each]));
        const decoded = decodeViewEntries(bytes, all.length, jsonCodec);
        expect(JSON.stringify(decoded)).toBe(JSON.stringify(all));
      }),
    );
  });

  it("is rejected if it is invalid, without an exception", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        const entries = decodeViewEntries(frame(frameKinds.data, bytes), 1, jsonCodec);
        return entries === undefined || entries.length === 1;
      }),
      { numRuns: inject("fuzzCases") },
    );
    const overlong = Uint8Array.from([0xff, 0xff, 0x61, 1]);
    expect(decodeViewEntries(frame(frameKinds.data, overlong), 1, jsonCodec)).toBeUndefined();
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
