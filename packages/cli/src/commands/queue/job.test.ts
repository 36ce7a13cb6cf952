import { expect, test } from "vitest";
import { wrapLine } from "../../output/wrap.ts";
import { errorLines } from "./job.ts";

test("a stack frame stays on one line", () => {
  const lines = errorLines(`Error: no\n    at send (file:///${"folder/".repeat(12)}mail.ts:1:1)`);
  expect(lines.flatMap((line) => wrapLine(line, 80))).toHaveLength(3);
});
