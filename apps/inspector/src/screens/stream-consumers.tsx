import { type ConsumerAccount, formatSpan, lossesOf, type ObservedStream } from "mosaik/internal";
import { type Column, countColumn, textColumn } from "../parts/data-table.tsx";
import { formatCount, formatCountOf, formatLosses, formatRate } from "../parts/format.ts";
import { peerColumn } from "../parts/peer.tsx";
import { HeadedTable } from "../parts/table-section.tsx";

function stateOf({ state, report }: ConsumerAccount): string {
  if (state === "absent") return "left or disconnected";
  if (report === undefined) return "subscribed, not inspected";
  if (state === "subscribed") return state;
  return Object.values(report.refusals).includes("too-slow")
    ? "disconnected: too slow"
    : "not subscribed";
}

function LostItems({ of: { lost, skipped, report } }: { readonly of: ConsumerAccount }) {
  const count = formatLosses(lost.total, report === undefined);
  if (lost.total + skipped === 0) return <>{count}</>;
  return (
    <span>
      {lost.total === 0 ? count : <strong class="bad">{count}</strong>}
      {skipped > 0 && <small> ({formatCount(skipped)} skipped by choice)</small>}
      {report === undefined && <small> known to producers</small>}
    </span>
  );
}

const columns: readonly Column<ConsumerAccount>[] = [
  peerColumn("peer", "Consumer"),
  textColumn("state", "State", stateOf),
  countColumn("rate", "Reads", ({ readPerSecond }) => readPerSecond, formatRate),
  countColumn("behind", "Behind by", ({ unreadAgeMs }) => unreadAgeMs, formatSpan),
  countColumn("items", "Received", ({ report }) => report?.items),
  {
    ...countColumn<ConsumerAccount>("recent", "Lost in 1 h", ({ lost }) => lost.lastHour),
    cell: ({ lost, report }) => formatLosses(lost.lastHour, report === undefined),
  },
  {
    name: "lost",
    title: "Lost",
    numeric: true,
    by: ({ lost }) => lost.total,
    cell: (row) => <LostItems of={row} />,
  },
];

/** The consumers of a stream that are in no group. Each keeps its row and its totals while it is disconnected. */
export function StreamConsumers({ stream }: { readonly stream: ObservedStream }) {
  const { consumers, others } = lossesOf(stream);
  const isLosing = ({ lost }: ConsumerAccount): number => Number(lost.total > 0);
  return (
    <>
      {consumers.length > 0 && (
        <HeadedTable
          name="consumers"
          caption="Consumers"
          columns={columns}
          rows={consumers.toSorted((a, b) => isLosing(b) - isLosing(a))}
          keyOf={({ id }) => id}
        />
      )}
      {others.total > 0 && (
        <p class="hint">
          Consumers or groups that the producers do not name have lost at least{" "}
          {formatCountOf(others.total, "item")}, {formatCount(others.lastHour)} in the last hour.
        </p>
      )}
    </>
  );
}
