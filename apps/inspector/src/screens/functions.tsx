import { formatDuration, totalRate } from "mosaik/internal";
import { failuresOf, functionsOf, type RemoteFunction } from "../model/functions.ts";
import { downChannelsIn } from "../model/outage.ts";
import { type Column, countColumn, DataTable, troubleColumn } from "../parts/data-table.tsx";
import { formatRate } from "../parts/format.ts";
import { DownChannels } from "../parts/outage.tsx";
import { Link } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { view } from "../shell/app.ts";
import { route, updateRoute } from "../shell/route.ts";
import { FunctionDetail, Share } from "./function-detail.tsx";

const rateOf = ({ counters }: RemoteFunction): number | undefined => totalRate(counters);
const runningOf = ({ handlers }: RemoteFunction): number =>
  handlers.reduce((sum, { running }) => sum + running, 0);
const refusedOf = ({ handlers }: RemoteFunction): number =>
  handlers.reduce((sum, { refused }) => sum + refused, 0);

/** The mean of a figure of all callers, weighted by their calls. */
function meanOf(
  { handlers, callers }: RemoteFunction,
  figure: "failedShare" | "meanMs",
): number | undefined {
  let sum = 0;
  let weights = 0;
  for (const side of callers.length > 0 ? callers : handlers) {
    const value = side[figure];
    const weight = (side.callsPerSecond ?? 0) + 1e-6; // all count the same if none calls
    if (value === undefined) continue;
    sum += value * weight;
    weights += weight;
  }
  return weights === 0 ? undefined : sum / weights;
}

const columns: readonly Column<RemoteFunction>[] = [
  {
    name: "name",
    title: "Function",
    by: ({ name }) => name,
    cell: ({ id, name }) => (
      <Link screen="functions" to={{ selected: id }}>
        <SafeText text={name} max={60} />
      </Link>
    ),
  },
  countColumn("version", "Version", ({ version }) => version),
  {
    name: "handlers",
    title: "Served by",
    numeric: true,
    by: ({ handlers }) => handlers.length,
    cell: ({ handlers }) =>
      handlers.length === 0 ? <strong class="bad">no node</strong> : handlers.length,
  },
  countColumn("callers", "Called by", ({ callers }) => callers.length),
  countColumn("rate", "Calls", rateOf, formatRate),
  {
    name: "failed",
    title: "Failed",
    numeric: true,
    by: (row) => meanOf(row, "failedShare") ?? -1,
    cell: (row) => <Share of={meanOf(row, "failedShare")} />,
  },
  troubleColumn("failures", "Failures so far", failuresOf),
  countColumn("duration", "Duration", (row) => meanOf(row, "meanMs"), formatDuration),
  countColumn("running", "Running", runningOf),
  countColumn("refused", "Refused", refusedOf),
];

/** The list of functions, or the details of the selected one. */
export function Functions() {
  const channels = downChannelsIn(view.value, "functions");
  const ids = channels.map(({ id }) => id);
  const functions = ids.length === 0 ? view.value.functions : functionsOf(view.value.snapshot, ids);
  const down = channels.map((channel) => ({
    ...channel,
    name: channel.name ?? functions.find(({ id }) => id === channel.id)?.name,
  }));
  const { selected, query } = route.value;
  const one = functions.find(({ id }) => id === selected);
  if (one !== undefined) return <FunctionDetail key={one.id} of={one} />;
  const rows = functions.filter(({ name }) => name.toLowerCase().includes(query.toLowerCase()));
  return (
    <ScreenFrame title="Functions">
      <DownChannels rows={down} />
      {functions.length + down.length === 0 && (
        <Empty title="No functions">
          None of the inspected nodes serves or calls a function. Serve a function with{" "}
          <code>node.functions.serve(…)</code>.
        </Empty>
      )}
      {functions.length > 0 && (
        <DataTable
          name="functions"
          caption="Functions"
          columns={columns}
          rows={rows}
          keyOf={({ id }) => id}
          onPick={({ id }) => updateRoute({ selected: id })}
        />
      )}
    </ScreenFrame>
  );
}
