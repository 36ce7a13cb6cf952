import { expect, test } from "vitest";
import { formatDuration } from "./format.ts";

test.for([
  [undefined, "-"],
  [0.44, "0.4 ms"],
  [350.4, "350 ms"],
  [1_440, "1.4 s"],
  [2_000, "2 s"],
  [119_000, "119 s"],
  [120_000, "2 min"],
  [7_200_000, "2 h"],
  [172_800_000, "2 d"],
] as const)("a duration of %s ms is shown as %s", ([ms, text]) => {
  expect(formatDuration(ms)).toBe(text);
});
