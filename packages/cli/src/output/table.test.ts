import { expect, test } from "vitest";
import { layOut } from "./printer.ts";
import type { Column } from "./table.ts";
import { paint } from "./text.ts";

const row = { name: "converter-1", items: "1234567", reason: "its handler has failed three times" };
type Row = typeof row;
const name: Column<Row> = { title: "NAME", of: (one) => one.name };
const items: Column<Row> = { title: "ITEMS", of: (one) => one.items, align: "right" };
const reason: Column<Row> = { title: "REASON", of: (one) => one.reason };

function shown(columns: readonly Column<Row>[], width: number, rows = [row]): string[] {
  return layOut(rows, columns, width).map((line) => paint(line, Number.POSITIVE_INFINITY, false));
}

test("prose wraps in its column, and a preview is cut", () => {
  expect(shown([name, { ...reason, holds: "prose" }, items], 44)).toEqual([
    "NAME         REASON                    ITEMS",
    "converter-1  its handler has failed  1234567",
    "             three times",
  ]);
  expect(shown([name, { ...reason, holds: "preview" }], 33)[1]).toBe(
    "converter-1  its handler has fai…",
  );
});

test("the least important column is left out, and named", () => {
  expect(shown([name, { ...reason, importance: 1 }, { ...items, importance: 2 }], 50)).toEqual([
    "NAME           ITEMS",
    "converter-1  1234567",
    "Not shown: REASON. Widen the terminal, or add --json.",
  ]);
});

test("rows become blocks if the essential columns do not fit", () => {
  const block = ["NAME   converter-1", "ITEMS  1234567"];
  expect(shown([name, items], 19, [row, row])).toEqual([...block, "", ...block]);
});

test.each([80, Number.POSITIVE_INFINITY])(
  "one large value pads no other row in %d columns",
  (width) => {
    const rows = [
      { ...row, reason: "x".repeat(20_000) },
      ...Array.from({ length: 100 }, () => row),
    ];
    expect(shown([reason, name], width, rows).join("").length).toBeLessThan(30_000);
  },
);

test.each(["0", ""])("a column of %j gives way to one that says something", (text) => {
  const idle: Column<Row> = { title: "RUNNING", of: () => text, importance: 3 };
  expect(shown([name, idle, { ...items, importance: 1 }], 22)[0]).toBe("NAME           ITEMS");
});

test("a lesser column does not take the place of a more important one", () => {
  expect(shown([name, { ...items, importance: 1 }, { ...reason, importance: 3 }], 30)[0]).toBe(
    "NAME",
  );
});
