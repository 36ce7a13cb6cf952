import { formatSpan } from "mosaik/internal";
import type { Column } from "../../parts/data-table.tsx";
import { Link } from "../../parts/peer.tsx";
import { SafeText } from "../../parts/text.tsx";
import { Time } from "../../parts/time.tsx";

/** A column of names, each of which leads to the details on a screen. */
export function nameColumn<Row extends { readonly name: string }>(
  title: string,
  screenOf: (row: Row) => string,
): Column<Row> {
  return {
    name: "name",
    title,
    by: ({ name }) => name,
    cell: (row) => (
      <Link screen={screenOf(row)} to={{ selected: row.name }}>
        <SafeText text={row.name} max={60} />
      </Link>
    ),
  };
}

/** A column of times, in milliseconds since 1970. */
export function timeColumn<Row>(
  name: string,
  title: string,
  of: (row: Row) => Date | number | undefined,
): Column<Row> {
  return { name, title, by: (row) => Number(of(row) ?? 0), cell: (row) => <Time at={of(row)} /> };
}

/** Formats when a schedule runs: its cron expression with the time zone, or its interval. */
export function formatTimes(schedule: {
  readonly times: string | { readonly everyMs: number };
  readonly timeZone: string;
}): string {
  const { times, timeZone } = schedule;
  return typeof times === "string"
    ? `${times} in ${timeZone}`
    : `every ${formatSpan(times.everyMs)}`;
}

/** Formats how long the oldest job or event has waited, or a dash if none is waiting. */
export function formatWait(ms: number): string {
  return ms === 0 ? "–" : formatSpan(ms);
}

/** A stored value on one line. */
export function ValueLine(props: {
  readonly value: { readonly text: string; readonly isCut: boolean };
}) {
  const { text, isCut } = props.value;
  return (
    <code>
      <SafeText text={isCut ? `${text} …` : text} max={400} />
    </code>
  );
}
