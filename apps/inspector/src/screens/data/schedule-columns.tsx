import type { Column } from "../../parts/data-table.tsx";
import type { OutputOf } from "../../shell/server.ts";
import { timeColumn } from "./columns.tsx";

type Schedule = OutputOf<"queue.get">["schedules"]["schedules"][number];

const lastColumn = timeColumn<Schedule>("last", "Last run", ({ lastAt }) => lastAt);

/** The columns that say when a schedule runs, and whether it does. */
export const runColumns: readonly Column<Schedule>[] = [
  { ...lastColumn, cell: (row) => (row.isLastUnstarted ? "not started" : lastColumn.cell(row)) },
  timeColumn("next", "Next run", ({ nextAt }) => nextAt),
  {
    name: "trouble",
    title: "Trouble",
    by: ({ trouble }) => trouble?.text ?? "",
    cell: ({ trouble }) => (trouble ? <strong class="bad">{trouble.text}</strong> : "–"),
  },
];
