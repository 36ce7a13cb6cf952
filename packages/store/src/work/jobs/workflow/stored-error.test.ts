import { expect, test, vi } from "vitest";
import { encodeStepError } from "./stored-error.ts";

const long = "x".repeat(3_000);

test.each([
  [["message"], new Error(long)],
  [["body"], { code: 402, body: long }],
  [["errors"], new AggregateError(Array.from({ length: 8 }, () => new Error("no")))],
  [[], { message: "only the stack is long", stack: long }],
])("a warning names the parts of an error that are not stored: %j", (parts, thrown) => {
  const warn = vi.fn();
  encodeStepError(thrown, { warn }, { queue: "orders", id: "1", step: "charge" });
  expect(warn.mock.calls.map(([, facts]) => facts.cut)).toEqual(
    parts.map((part) => expect.stringContaining(part)),
  );
});
