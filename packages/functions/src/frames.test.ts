import { concatBytes } from "@mosaik/primitives/internal";
import { frameHeaderBytes } from "@mosaik/transport/internal";
import fc from "fast-check";
import { describe, expect, inject, it } from "vitest";
import { type CallFrame, decodeCallFrame, encodeCallFrame } from "./frames.ts";

const value = Uint8Array.of(1, 2, 3);
const call = {
  kind: "call",
  call: 7,
  slot: 3,
  hasAlternative: false,
  timeoutMs: 2_000,
  deadline: 86_402_000.125,
  trace: undefined,
  value,
} as const;
const examples: CallFrame[] = [
  call,
  { ...call, hasAlternative: true },
  {
    ...call,
    trace: new Uint8Array(25).fill(0xab),
    timeoutMs: Number.POSITIVE_INFINITY,
    deadline: Number.POSITIVE_INFINITY,
  },
  { ...call, trace: new Uint8Array(25 + 512).fill(0xab), value: new Uint8Array(0) },
  { kind: "cancel", call: 2 ** 32 - 1 },
  { kind: "answer", call: 1, value },
  { kind: "error", call: 1, code: "UnknownSku", value },
  { kind: "failed", call: 1, reason: "threw" },
  { kind: "failed", call: 1, reason: "closed" },
  { kind: "refused", call: 1, reason: "no-capacity" },
  { kind: "refused", call: 1, reason: "expired" },
  { kind: "timed-out", call: 1 },
  { kind: "begin", call: 1 },
  { kind: "item", call: 1, value },
  { kind: "end", call: 1 },
  { kind: "credit", call: 1, bytes: 2 ** 20 },
];
const encoded = examples.map((frame) => encodeCallFrame(frame).subarray(frameHeaderBytes));

describe("a frame of a call", () => {
  it("survives encoding and decoding", () => {
    expect(encoded.map((bytes) => decodeCallFrame(bytes))).toEqual(examples);
    const joined = encoded[0] && concatBytes(encoded[0], ...encoded);
    const from = encoded[0]?.byteLength ?? 0;
    expect(joined && decodeCallFrame(joined, from, 2 * from)).toEqual(examples[0]);
  });

  it("is refused if it was cut, and never throws if it was damaged", () => {
    for (const bytes of encoded) expect(decodeCallFrame(bytes.subarray(0, 4))).toBeUndefined();
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    fc.assert(
      fc.property(fc.constantFrom(...encoded), changes, fc.nat(600), (bytes, damage, cut) => {
        const damaged = Uint8Array.from(bytes);
        for (const [at, byte] of damage) damaged[at % damaged.byteLength] = byte;
        decodeCallFrame(damaged.subarray(0, cut));
        decodeCallFrame(damaged);
      }),
      { numRuns: inject("fuzzCases") },
    );
  });
});
