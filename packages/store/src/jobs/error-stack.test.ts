import { expect, it } from "vitest";
import { withoutStacks } from "./error-stack.ts";
import { describeFailure } from "./failure.ts";

it("an error keeps its lines, its causes and its members without their stacks", () => {
  const cause = new AggregateError(
    [new RangeError("ann@example.com:25")],
    "all\nann@example.com:25",
  );
  expect(withoutStacks(describeFailure(new Error("no mail", { cause })))).toBe(
    "Error: no mail\nCaused by: AggregateError: all\nann@example.com:25\nIncluding: RangeError: ann@example.com:25",
  );
});

it("no part of a frame remains, wherever the text was cut, and a hint after it stays", () => {
  const frames = "\n    at send (/srv/mail.js:1:2)\n    at /srv/main.js:3:4";
  for (let length = 2; length <= frames.indexOf("\n", 1); length++)
    expect(withoutStacks(`Error: no${frames.slice(0, length)}\nA hint`)).toBe("Error: no\nA hint");
  expect(withoutStacks(`Error: no${frames}`)).toBe("Error: no");
});

it("the frames of Firefox and Safari are removed too", () => {
  const frames = [
    "send@https://shop.example/a.js:1:2",
    "forEach@[native code]",
    "promise callback*run@https://shop.example/a.js:3:4",
    "@https://shop.exa",
  ];
  expect(withoutStacks(["Error: no", ...frames].join("\n"))).toBe("Error: no");
});
