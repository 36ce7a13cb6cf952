import type { ComponentChildren } from "preact";
import { DataTable } from "./data-table.tsx";

type TableProps<Row> = Parameters<typeof DataTable<Row>>[0];

/** A table that may have no rows. It then shows `ifEmpty`, or takes no room. */
export function TableSection<Row>({
  title,
  ifEmpty,
  children,
  ...table
}: TableProps<Row> & {
  /** Its heading. A table that fills a tab needs none. */
  readonly title?: string;
  readonly ifEmpty?: string;
  /** Notes below the table. */
  readonly children?: ComponentChildren;
}) {
  if (table.rows.length === 0)
    return ifEmpty === undefined ? null : <p class="no-jobs">{ifEmpty}</p>;
  return (
    <section
      class={title === undefined ? "job-table part" : "stack"}
      aria-labelledby={title && table.name}
    >
      {title !== undefined && <h2 id={table.name}>{title}</h2>}
      <DataTable {...table} />
      {children}
    </section>
  );
}

/** One of several tables of a screen. Its caption is its heading, because narrow screens hide the titles of columns. */
export function HeadedTable<Row>(table: TableProps<Row>) {
  return (
    <>
      <h2>{table.caption}</h2>
      <DataTable {...table} />
    </>
  );
}
