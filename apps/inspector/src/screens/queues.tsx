import type { CollectionReport } from "@mosaik/store";
import { formatSpan } from "mosaik/internal";
import { sharedDataOf } from "../model/data.ts";
import {
  type Column,
  countColumn,
  DataTable,
  textColumn,
  troubleColumn,
} from "../parts/data-table.tsx";
import { Link } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { view } from "../shell/app.ts";
import { route, updateRoute } from "../shell/route.ts";
import { CollectionDetail } from "./collection-detail.tsx";
import { Schedules } from "./data.tsx";

type QueueRow = NonNullable<CollectionReport["queue"]> & { readonly name: string };

const columns: readonly Column<QueueRow>[] = [
  {
    name: "name",
    title: "Queue",
    by: ({ name }) => name,
    cell: ({ name }) => (
      <Link screen="queues" to={{ selected: name }}>
        <SafeText text={name} max={60} />
      </Link>
    ),
  },
  textColumn("mode", "Mode", ({ mode, pausedUntilMs }) =>
    pausedUntilMs === undefined ? mode : `${mode}, held by a job`,
  ),
  countColumn("workers", "Workers", ({ workers }) => workers),
  countColumn("waiting", "Waiting", ({ counts }) => counts.waiting),
  countColumn(
    "oldest",
    "Longest wait",
    ({ oldestWaitingMs }) => oldestWaitingMs,
    (ms) => (ms === 0 ? "–" : formatSpan(ms)),
  ),
  countColumn("delayed", "Delayed", ({ counts }) => counts.delayed),
  countColumn("running", "Running", ({ counts }) => counts.running),
  countColumn("sleeping", "Sleeping", ({ counts }) => counts.sleeping),
  countColumn("declined", "Declined", ({ counts }) => counts.declined),
  troubleColumn("stuck", "Stuck", ({ stuck }) => stuck),
  troubleColumn("failed", "Failed", ({ counts }) => counts.failed),
];

/** The job queues with their schedules, or the jobs of the selected queue. */
export function Queues() {
  const data = sharedDataOf(view.value.snapshot);
  const collections = data?.collections.filter(({ kind }) => kind === "queue") ?? [];
  if (data === undefined || collections.length === 0) {
    return (
      <ScreenFrame title="Queues">
        <Empty title="No queues">
          None of the inspected data nodes has a job queue. Create a queue with{" "}
          <code>node.open(defineQueue(…))</code>.
        </Empty>
      </ScreenFrame>
    );
  }
  const { peer } = data.source;
  const selected = collections.find(({ name }) => name === route.value.selected);
  if (selected !== undefined)
    return <CollectionDetail key={selected.name} collection={selected} peer={peer} />;
  const query = route.value.query.toLowerCase();
  const rows = collections.flatMap(({ name, queue }) =>
    queue && name.toLowerCase().includes(query) ? [{ name, ...queue }] : [],
  );
  return (
    <ScreenFrame title="Queues">
      <DataTable
        name="queues"
        caption="Table of queues"
        columns={columns}
        rows={rows}
        keyOf={({ name }) => name}
        onPick={({ name }) => updateRoute({ selected: name })}
      />
      <Schedules peer={peer} ofQueues />
    </ScreenFrame>
  );
}
