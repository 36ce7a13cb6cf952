import fc from "fast-check";
import { describe, expect, inject, it } from "vitest";
import { type HistoryMessage, HistoryProtocol, runsPerMessage } from "./wire.ts";

const { message } = HistoryProtocol;
const producer = new Uint8Array(32).fill(7);
const incarnation = new Uint8Array(8).fill(9);
const run = { producer, incarnation, first: 3, end: 2 ** 40, since: 5, older: 4 };
const examples: HistoryMessage[] = [
  {
    kind: "open",
    stream: new Uint8Array(32).fill(1),
    codec: "superjson/1",
    version: 1,
    window: 4 * 1024 * 1024,
    entry: new Uint8Array(500).fill(2),
  },
  { kind: "list" },
  { kind: "list", since: 1_700_000_000_000 },
  { kind: "fetch", producer, incarnation, from: 0, to: Number.MAX_SAFE_INTEGER },
  { kind: "fetch-initial-state" },
  { kind: "credit", bytes: 1 },
  { kind: "holdings", runs: Array(runsPerMessage).fill(run), more: true },
  { kind: "block", items: 1, at: 1_700_000_000_000.5 },
  { kind: "gap", to: 4 },
  { kind: "end" },
  { kind: "initial-state", incarnation, sequence: 0 },
];

describe("a message of the history protocol", () => {
  it("decodes to the same message", () => {
    for (const value of examples) {
      expect(message.decode(message.encode(value))).toEqual({ ok: true, value });
    }
  });

  it("is read without the fields that a later release added", () => {
    for (const value of examples) {
      const later = { ...value, added: { by: "a later release" } };
      expect(message.decode(message.encode(later))).toEqual({ ok: true, value });
    }
  });

  it("is rejected if a number or a length is out of range", () => {
    const [open] = examples;
    const wrong = [
      { ...open, stream: new Uint8Array(31) },
      { ...open, window: 1_023 },
      { kind: "list", since: -1 },
      { kind: "fetch", producer, incarnation, from: -1, to: 0 },
      { kind: "fetch", producer, incarnation: producer, from: 0, to: 0 },
      { kind: "credit", bytes: 0 },
      { kind: "holdings", runs: Array(runsPerMessage + 1).fill(run), more: false },
      { kind: "holdings", runs: [{ ...run, first: 1.5 }], more: false },
      { kind: "block", items: 0, at: 1 },
      { kind: "block", items: 1, at: -1 },
      { kind: "gap", to: 0 },
      { kind: "other" },
    ] as HistoryMessage[]; // what a peer may send
    for (const value of wrong) expect(message.decode(message.encode(value)).ok).toBe(false);
  });

  it("does not decode from random bytes, and these never throw", () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 120 }), (bytes) => !message.decode(bytes).ok),
      { numRuns: inject("fuzzCases") },
    );
  });

  it("never throws if it is damaged", () => {
    const encoded = examples.map((value) => message.encode(value));
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 4 });
    fc.assert(
      fc.property(fc.constantFrom(...encoded), changes, fc.nat(600), (bytes, damage, cut) => {
        const damaged = Uint8Array.from(bytes);
        for (const [at, value] of damage) damaged[at % damaged.byteLength] = value;
        message.decode(damaged.subarray(0, cut));
        message.decode(damaged);
      }),
      { numRuns: inject("fuzzCases") },
    );
  });
});
