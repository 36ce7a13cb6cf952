import type { PeerId } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { haltedAtEnd, longestLogOf } from "./recover.ts";

const halted = { haltedBy: "entry", applied: 99, lastIndex: 102 };

test.each([99, 102])("a recovery discards entries if a survivor has applied %i", (applied) => {
  expect(haltedAtEnd([{ applied, lastIndex: 105 }, halted])).toBe(halted);
});

test("a recovery keeps the log if the group has gone on without the halted member", () => {
  expect(haltedAtEnd([halted, { applied: 5_000, lastIndex: 5_010 }])).toBeUndefined();
});

type Report = Parameters<typeof longestLogOf>[1] extends ReadonlyMap<PeerId, infer It> ? It : never;

/** The choices between the members "a" and "b", for both orders in which they can answer. */
function choices(a: Partial<Report>, b: Partial<Report>): string[] {
  const usual = { preference: "normal", state: "running", durable: true } as const;
  const reports = Object.entries({ a, b }).map(([me, own]): [PeerId, Report] => [
    me as PeerId, // only compared and printed
    { ...usual, me, lastTerm: 2, lastIndex: 10, ...own },
  ]);
  return [reports, reports.toReversed()].map((one) => longestLogOf("counter", new Map(one)).peer);
}

test.each<[string, Partial<Report>, Partial<Report>, string]>([
  ["the lower id among equal logs", {}, {}, "a"],
  ["the longer log", {}, { lastIndex: 11 }, "b"],
  ["the later term before the longer log", { lastIndex: 20 }, { lastTerm: 3 }, "b"],
  ["a disk among equal logs", { durable: false }, {}, "b"],
  ["a running member among equal logs", { state: "halted" }, {}, "b"],
  ["no observer", { preference: "observer", lastIndex: 11 }, {}, "b"],
])("a recovery chooses %s, whichever member answers first", (_, a, b, chosen) => {
  expect(choices(a, b)).toEqual([chosen, chosen]);
});

test("a recovery does not pass over the longer log of a halted member", () => {
  expect(() => choices({}, { state: "halted", lastIndex: 11 })).toThrow("has halted");
});
