import { expect, test } from "vitest";
import { scenarios } from "./scenarios.ts";
import { summaryOf } from "./summaries.ts";

test("every scenario has a line in summaries.ts", () => {
  expect([...scenarios.keys()].filter((name) => summaryOf(name) === undefined)).toEqual([]);
});
