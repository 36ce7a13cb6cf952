import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { route, setScreenState } from "../shell/route.ts";
import { formatCount } from "./format.ts";
import { SafeText } from "./text.tsx";

/** A column of a table. */
export interface Column<Row> {
  readonly name: string;
  readonly title: string;
  /** The sort key of a row. */
  readonly by: (row: Row) => string | number;
  readonly cell: (row: Row) => ComponentChildren;
  readonly numeric?: boolean;
}

/** Rows that are added per page. */
const rowsAtOnce = 300;
const collator = new Intl.Collator("en", { numeric: true });

/**
 * A table that can be sorted by its headers. The order is part of the URL; `name` identifies the
 * table on its screen.
 */
export function DataTable<Row>(props: {
  readonly name: string;
  readonly caption: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  readonly isSelected?: (row: Row) => boolean;
  readonly onPick?: (row: Row) => void;
  /** True if the rows are one page of several. They cannot be sorted then, as that would pass for the order of all. */
  readonly isOnePage?: boolean;
}) {
  const { name, caption, columns, rows, keyOf, isSelected, onPick, isOnePage } = props;
  const shown = useSignal(rowsAtOnce);
  const order = isOnePage ? "" : (route.value.screenState[`o-${name}`] ?? "");
  const descends = order.startsWith("-");
  const by = columns.find((column) => column.name === order.replace(/^-/, ""));
  const sorted = by === undefined ? rows : sortedBy(rows, by, descends);
  const [first] = columns;
  const more = (): void => {
    shown.value += rowsAtOnce;
  };
  return (
    <div class="table rows" role="region" aria-label={caption} tabIndex={0}>
      <table>
        <caption class="unseen">{caption}</caption>
        <thead>
          <tr>
            {columns.map((column) =>
              isOnePage ? (
                <th key={column.name} scope="col" class={column.numeric ? "number" : undefined}>
                  {column.title}
                </th>
              ) : (
                <Header
                  key={column.name}
                  column={column}
                  table={name}
                  by={by}
                  descends={descends}
                />
              ),
            )}
          </tr>
        </thead>
        <tbody>
          {sorted.slice(0, shown.value).map((row) => (
            <tr
              key={keyOf(row)}
              aria-selected={isSelected?.(row) ? "true" : undefined}
              onClick={onPick && (() => onPick(row))}
            >
              {columns.map((column) =>
                column === first ? (
                  <th key={column.name} scope="row">
                    {column.cell(row)}
                  </th>
                ) : (
                  <td
                    key={column.name}
                    class={column.numeric ? "number" : undefined}
                    data-title={column.title}
                  >
                    {column.cell(row)}
                  </td>
                ),
              )}
            </tr>
          ))}
        </tbody>
      </table>
      {sorted.length > shown.value && (
        <button type="button" onClick={more}>
          {sorted.length - shown.value} more
        </button>
      )}
    </div>
  );
}

function Header<Row>(props: {
  readonly column: Column<Row>;
  readonly table: string;
  readonly by: Column<Row> | undefined;
  readonly descends: boolean;
}) {
  const { column, table, by, descends } = props;
  const isBy = by?.name === column.name;
  const next = isBy && !descends ? `-${column.name}` : isBy ? "" : column.name;
  return (
    <th
      scope="col"
      class={column.numeric ? "number" : undefined}
      aria-sort={isBy ? (descends ? "descending" : "ascending") : undefined}
    >
      <button type="button" onClick={() => setScreenState(`o-${table}`, next, "replace")}>
        {column.title}
        <span aria-hidden="true">{isBy ? (descends ? " ↓" : " ↑") : ""}</span>
      </button>
    </th>
  );
}

function sortedBy<Row>(rows: readonly Row[], { by }: Column<Row>, descends: boolean): Row[] {
  const sign = descends ? -1 : 1;
  return [...rows].sort((a, b) => {
    const [x, y] = [by(a), by(b)];
    const order =
      typeof x === "number" && typeof y === "number"
        ? x - y
        : collator.compare(String(x), String(y));
    return sign * order;
  });
}

/** A column of numbers. An unknown number is shown as a dash, and sorts before all others. */
export function countColumn<Row>(
  name: string,
  title: string,
  of: (row: Row) => number | undefined,
  format = formatCount,
): Column<Row> {
  const cell = (row: Row): string => {
    const value = of(row);
    return value === undefined ? "–" : format(value);
  };
  return { name, title, numeric: true, by: (row) => of(row) ?? -1, cell };
}

/** A column of text that peers have chosen. */
export function textColumn<Row>(
  name: string,
  title: string,
  of: (row: Row) => string,
): Column<Row> {
  return { name, title, by: of, cell: (row) => <SafeText text={of(row)} max={60} /> };
}

/** A column of numbers that should be 0. */
export function troubleColumn<Row>(
  name: string,
  title: string,
  of: (row: Row) => number,
): Column<Row> {
  const cell = (row: Row) =>
    of(row) > 0 ? <strong class="bad">{formatCount(of(row))}</strong> : "0";
  return { name, title, numeric: true, by: of, cell };
}
