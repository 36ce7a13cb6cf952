import { formatDuration } from "mosaik/internal";
import type { Caller, Handler, RemoteFunction } from "../model/functions.ts";
import { nameIn } from "../model/identity.ts";
import { sanitize } from "../model/sanitize.ts";
import { type Column, countColumn, troubleColumn } from "../parts/data-table.tsx";
import { formatCount, formatRate } from "../parts/format.ts";
import { Link, peerColumn } from "../parts/peer.tsx";
import { ScreenFrame } from "../parts/states.tsx";
import { HeadedTable } from "../parts/table-section.tsx";
import { SafeText } from "../parts/text.tsx";
import { view } from "../shell/app.ts";

/** A share of calls in percent, marked if it is above zero. */
export function Share({ of }: { readonly of: number | undefined }) {
  if (of === undefined) return "–";
  if (of === 0) return "0 %";
  const percent = of * 100;
  return <strong class="bad">{percent < 1 ? "< 1" : Math.round(percent)} %</strong>;
}

/** Columns that handlers and callers have in common. */
const recent: readonly Column<Handler | Caller>[] = [
  countColumn("rate", "Calls", ({ callsPerSecond }) => callsPerSecond, formatRate),
  {
    name: "share",
    title: "Failed",
    numeric: true,
    by: ({ failedShare }) => failedShare ?? -1,
    cell: ({ failedShare }) => <Share of={failedShare} />,
  },
  troubleColumn("failures", "Failures so far", ({ failed }) => failed),
  countColumn("duration", "Duration", ({ meanMs }) => meanMs, formatDuration),
];

const handlerColumns: readonly Column<Handler>[] = [
  peerColumn("handler", "Served by"),
  ...recent,
  {
    name: "running",
    title: "Running",
    numeric: true,
    by: ({ running }) => running,
    cell: ({ running, maxConcurrent }) => (
      <span class="fill">
        <meter
          min={0}
          max={maxConcurrent}
          value={running}
          aria-label="Share of the concurrency limit in use"
        />
        {formatCount(running)}
      </span>
    ),
  },
  countColumn("calls", "Calls so far", ({ calls }) => calls),
  countColumn("refused", "Refused", ({ refused }) => refused),
];

const callerColumns: readonly Column<Caller>[] = [
  peerColumn("caller", "Called by"),
  ...recent,
  countColumn("pending", "Pending", ({ pending }) => pending),
  {
    name: "outcomes",
    title: "Outcomes so far",
    by: ({ outcomes }) => Object.keys(outcomes).length,
    cell: ({ outcomes }) => (
      <SafeText
        text={Object.entries(outcomes)
          .map(([outcome, count]) => `${outcome}: ${formatCount(count)}`)
          .join(", ")}
        max={200}
      />
    ),
  },
  {
    name: "avoided",
    title: "Sends no calls to",
    by: ({ avoided }) => avoided.length,
    cell: ({ avoided }) =>
      avoided.length === 0
        ? "–"
        : avoided
            .map(({ handler, state }) => `${nameIn(view.value.snapshot, handler)} (${state})`)
            .join(", "),
  },
];

/** The details of a function: the nodes that serve it, and those that call it. */
export function FunctionDetail({ of }: { readonly of: RemoteFunction }) {
  const { handlers, callers, version } = of;
  const title = sanitize(of.name, 60) || "A function";
  return (
    <ScreenFrame
      title={version === 1 ? title : `${title}, version ${version}`}
      tools={<Link screen="functions">All functions</Link>}
    >
      {handlers.length === 0 && <p class="notice error">No inspected node serves this function.</p>}
      {callers.some(({ hasNoHealthyHandler }) => hasNoHealthyHandler) && (
        <p class="notice error">
          A caller finds that all handlers within its reach keep failing. It has no other handler,
          so it goes on calling them. “Served by” shows where the calls go.
        </p>
      )}
      <p class="hint">
        “Failed” and “Duration” are those of about the last minute. A declared error is no failure.
      </p>
      {handlers.some(({ failed }) => failed > 0) && (
        <p class="hint">
          What a handler has thrown is not sent to its caller. Search the log of the node that
          served the call for <code>the handler threw</code>, or for{" "}
          <code>the handler returned</code> if its answer could not be sent.
        </p>
      )}
      <HeadedTable
        name="handlers"
        caption="Served by"
        columns={handlerColumns}
        rows={handlers}
        keyOf={({ handler }) => handler}
      />
      <HeadedTable
        name="callers"
        caption="Called by"
        columns={callerColumns}
        rows={callers}
        keyOf={({ caller }) => caller}
      />
    </ScreenFrame>
  );
}
