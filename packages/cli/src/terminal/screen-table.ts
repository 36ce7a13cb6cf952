import { shortenNames } from "@mosaik/primitives/internal";
import { type Column, layOutTable, leftOutLines, type Table } from "../output/table.ts";
import type { Line } from "../output/text.ts";

/** A column of a table on the dashboard. */
export interface ScreenColumn<Row> extends Column<Row> {
  /** Lets the cells be shortened, in a way that keeps different names different. */
  readonly isName?: true;
}

/** What a table must fit into, and which names must not be confused with those in its cells. */
export interface TableRoom {
  readonly columns: number;
  readonly names: readonly string[];
}

/** Names are shortened to these lengths in turn. Beyond the last one, the table leaves out columns instead. */
const nameLengths = [48, 40, 32, 24];

/** Lays out a table for the dashboard, which shortens long names in order to show more figures. */
export function screenTable<Row>(
  rows: readonly Row[],
  columns: readonly ScreenColumn<Row>[],
  room: TableRoom,
): Line[] {
  const names = [
    ...room.names,
    ...columns.flatMap(({ isName, of }) => (isName ? rows.map(of) : [])),
  ];
  let table: Table = layOutTable(rows, columns, room.columns);
  for (const lengthMax of nameLengths) {
    if (!table.hasBlocks && table.leftOut.length === 0) break;
    const short = shortenNames(names, lengthMax);
    const shortened = columns.map((column) =>
      column.isName ? { ...column, of: (row: Row) => short.get(column.of(row)) ?? "" } : column,
    );
    table = layOutTable(rows, shortened, room.columns);
  }
  return [...table.lines, ...leftOutLines(table.leftOut, "Widen the terminal.")];
}
