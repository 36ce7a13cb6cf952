import { describe, expect, it } from "vitest";
import { errorTitles, parseErrorChain } from "./error-chain.ts";

describe("the root cause of a stored error", () => {
  it("is its innermost cause, and the errors that wrap it follow from the inside out", () => {
    const text = [
      "Error: the charge failed\n    at charge (shop.ts:1:1)",
      "Caused by: TypeError: fetch failed",
      "Caused by: Error: two\nlines\n    at connect (net.js:2:2)\n    at async run (a.js:3:3)",
    ].join("\n");
    expect(parseErrorChain(text)).toEqual({
      root: {
        relation: "cause",
        title: "Error: two\nlines",
        frames: ["connect (net.js:2:2)", "async run (a.js:3:3)"],
      },
      others: [
        { relation: "cause", title: "TypeError: fetch failed", frames: [] },
        { relation: "thrown", title: "Error: the charge failed", frames: ["charge (shop.ts:1:1)"] },
      ],
    });
  });

  it.each([
    [
      "TypeError: fetch failed\nCaused by: AggregateError\nIncluding: Error: refused",
      "Error: refused",
    ],
    ["AggregateError: 2 mails bounced\nIncluding: Error: full", "AggregateError: 2 mails bounced"],
    [
      "AggregateError [ECONNREFUSED]: \n    at connect (node:net:1:1)\nIncluding: Error: refused",
      "Error: refused",
    ],
    ["Error: in Firefox\nrun@https://example.com/a.js:1:2\n", "Error: in Firefox"],
    ["AggregateError", "AggregateError"],
    ["the worker was lost", "the worker was lost"],
    ["", ""],
  ])("of %j is %j", (text, title) => {
    const { error, cause = error } = errorTitles(text);
    expect(cause).toBe(title);
  });
});

it("the root cause of Promise.any is its first member", () => {
  const text = "AggregateError: All promises were rejected\nIncluding: Error: refused";
  expect(parseErrorChain(text).root.title).toBe("Error: refused");
});
