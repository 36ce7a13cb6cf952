import { expect, test } from "vitest";
import { haltedAtEnd } from "./recover.ts";

const halted = { haltedBy: "entry", applied: 99, lastIndex: 102 };

test.each([99, 102])("a recovery discards entries if a survivor has applied %i", (applied) => {
  expect(haltedAtEnd([{ applied, lastIndex: 105 }, halted])).toBe(halted);
});

test("a recovery keeps the log if the group has gone on without the halted member", () => {
  expect(haltedAtEnd([halted, { applied: 5_000, lastIndex: 5_010 }])).toBeUndefined();
});
