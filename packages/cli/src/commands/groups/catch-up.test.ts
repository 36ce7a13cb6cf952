import { expect, test } from "vitest";
import { type CatchingUp, catchUpColumns } from "./catch-up.ts";

test("a table has a column of progress bars only while a member is catching up", () => {
  expect(catchUpColumns([{}, {}])).toEqual([]);
  const rows: CatchingUp[] = [
    {},
    { catchUp: { phase: "waiting", done: 0, total: 0 } },
    { catchUp: { phase: "download", done: 459, total: 1_000 } },
  ];
  const [column] = catchUpColumns(rows);
  expect(rows.map((row) => column?.of(row))).toEqual([
    "",
    "░░░░░░░░░░░░░░░░░░░░ waiting for data",
    "█████████░░░░░░░░░░░ downloading a snapshot, 45%",
  ]);
});
