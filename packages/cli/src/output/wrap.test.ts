import fc from "fast-check";
import { expect, test } from "vitest";
import { paint, widthOf } from "./text.ts";
import { wrapLine, wrapText } from "./wrap.ts";

test("wrapping keeps every word, and only a single word exceeds the width", () => {
  const word = fc.string({
    unit: fc.constantFrom("a", "-", "日", "é"),
    minLength: 1,
    maxLength: 30,
  });
  fc.assert(
    fc.property(
      fc.array(word, { minLength: 1 }),
      fc.integer({ min: 4, max: 90 }),
      (words, columns) => {
        const lines = wrapText(words.join(" "), columns);
        expect(lines.flatMap((line) => line.trim().split(" "))).toEqual(words);
        for (const line of lines) if (widthOf(line) > columns) expect(words).toContain(line);
      },
    ),
  );
});

test("a command is never broken, and further lines hang", () => {
  expect(
    wrapText("try: run mosaik queues retry 'a, b' --yes, and use mosaik on both sides", 30),
  ).toEqual([
    "try: run",
    "mosaik queues retry 'a, b' --yes,",
    "     and use mosaik on both",
    "     sides",
  ]);
  const fact = [{ text: "state  " }, { text: "up and running", style: "green" }] as const;
  expect(wrapLine(fact, 16).map((line) => paint(line, 16, true))).toEqual([
    "state  \u001b[32mup and\u001b[0m",
    "       \u001b[32mrunning\u001b[0m",
  ]);
});
