import { expect, it } from "vitest";
import { standstillWarning } from "./standstill-warning.ts";

it("a standstill that outlasts the patience of peers is logged, at most once a minute", () => {
  let nowMs = 0;
  const lines: string[] = [];
  const log = { warn: (text: string) => void lines.push(text) };
  const observe = standstillWarning({ monotonic: () => nowMs }, log, 5_000);
  for (const delayMs of [1_000, 4_900, 8_000, 40_000, 20_000]) {
    nowMs += delayMs;
    observe(delayMs);
  }
  expect(lines).toEqual([
    expect.stringContaining("stood still for 8.0 seconds"),
    expect.stringContaining("stood still for 20.0 seconds"),
  ]);
});
