import { ByteReader } from "@mosaik/primitives/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import {
  type CommandFrame,
  decodeCommandFrame,
  encodeCommandFrames,
  readSession,
} from "./frames.ts";

const position = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 1 });
const frames = fc.record({
  session: fc
    .uint8Array({ minLength: 16, maxLength: 16 })
    .map((bytes) => readSession(new ByteReader(bytes))),
  settled: position,
  sentAfterPosition: position,
  isSentOnce: fc.constantFrom(true, undefined),
  commands: fc.array(fc.uint8Array({ maxLength: 40 }), { minLength: 1, maxLength: 5 }),
});

function encode(frame: CommandFrame): Uint8Array {
  const [bytes = new Uint8Array()] = encodeCommandFrames([frame]);
  return bytes;
}

it("a decoded frame equals the encoded one", () => {
  fc.assert(
    fc.property(frames, ({ settled, ...rest }) => {
      const frame = { ...rest, settled, sequence: settled + 1 };
      expect(decodeCommandFrame(encode(frame))).toEqual(frame);
    }),
  );
});

it("invalid frames are refused", () => {
  fc.assert(
    fc.property(frames, fc.nat(), fc.nat(255), ({ settled, ...rest }, at, byte) => {
      const bytes = encode({ ...rest, settled, sequence: settled + 1 });
      bytes[at % bytes.byteLength] = byte;
      decodeCommandFrame(bytes);
      expect(decodeCommandFrame(bytes.subarray(0, at % bytes.byteLength))).toBeUndefined();
    }),
  );
});
