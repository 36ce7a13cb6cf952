import { expect, test } from "vitest";
import { wrapLine } from "../../output/wrap.ts";
import { errorLines } from "./job.ts";

test("a long stack frame is broken only between its function and its place", () => {
  const place = `file:///${"folder/".repeat(12)}mail.ts:1:1`;
  const lines = errorLines(`Error: no\n    at send (${place})\n    at ${place}`);
  const texts = lines
    .flatMap((line) => wrapLine(line, 80))
    .map((line) => line.map(({ text }) => text).join(""));
  expect(texts).toEqual(["LAST ERROR", "Error: no", "    send", `(${place})`, place]);
});
