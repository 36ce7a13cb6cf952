import {
  type CollectionReport,
  type LockReport,
  LocksSection,
  type ScheduleReport,
  SchedulesSection,
} from "@mosaik/store";
import { type DataNode, type SharedData, sharedDataOf } from "../model/data.ts";
import { nameIn } from "../model/identity.ts";
import { CatchUpBar } from "../parts/catch-up.tsx";
import { type Column, countColumn, DataTable, textColumn } from "../parts/data-table.tsx";
import { formatBytes, formatCount, formatDateTime } from "../parts/format.ts";
import { Link, PeerLink, peerColumn } from "../parts/peer.tsx";
import { Empty, ScreenFrame, SectionStatus } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { useSection } from "../parts/use-section.ts";
import { view } from "../shell/app.ts";
import { route, updateRoute } from "../shell/route.ts";
import { CollectionDetail } from "./collection-detail.tsx";
import { ConsumerGroups } from "./event-log.tsx";

/** The data nodes with their collections, locks and schedules, or the details of the selected collection. */
export function Data() {
  const data = sharedDataOf(view.value.snapshot);
  if (data === undefined) {
    return (
      <ScreenFrame title="Data">
        <Empty title="No data nodes">
          None of the inspected nodes is a data node. Run <code>mosaik node --dir data</code>, or
          pass <code>dir</code> to <code>createNode</code>.
        </Empty>
      </ScreenFrame>
    );
  }
  const { peer, problem, group } = data.source;
  const selected = data.collections.find(({ name }) => name === route.value.selected);
  if (selected !== undefined)
    return <CollectionDetail key={selected.name} collection={selected} peer={peer} />;
  return (
    <ScreenFrame
      title="Data"
      tools={
        <Link screen="groups" to={{ selected: group }}>
          Group of the data nodes
        </Link>
      }
    >
      {problem !== undefined && (
        <p class="notice error">
          No data node serves requests: <SafeText text={problem} max={400} />
        </p>
      )}
      <DataTable
        name="data-nodes"
        caption="Data nodes"
        columns={dataNodeColumns}
        rows={data.dataNodes}
        keyOf={(row) => row.peer}
      />
      <Collections data={data} />
      <ConsumerGroups among={data.collections} />
      <Locks peer={peer} />
      <Schedules peer={peer} />
    </ScreenFrame>
  );
}

const dataNodeColumns: readonly Column<DataNode>[] = [
  peerColumn("peer", "Data node"),
  textColumn("role", "Role", ({ role }) => role),
  {
    name: "state",
    title: "State",
    by: ({ problem = "" }) => problem,
    cell: ({ problem, catchUp }) => {
      if (problem === undefined) return "ready";
      return catchUp ? <CatchUpBar progress={catchUp} /> : <strong class="bad">not ready</strong>;
    },
  },
  textColumn("storage", "Storage", ({ durable }) => (durable ? "disk" : "memory only")),
  countColumn("bytes", "Size", ({ bytes }) => bytes, formatBytes),
  {
    name: "quota",
    title: "Quota",
    by: ({ quota }) => quota?.usedBytes ?? -1,
    cell: ({ quota }) => {
      if (quota === undefined) return "";
      const { usedBytes, limitBytes, level } = quota;
      const text = `${Math.floor((100 * usedBytes) / limitBytes)} % of ${formatBytes(limitBytes)}`;
      return level === "ok" ? text : <strong class="bad">{text}</strong>;
    },
  },
  countColumn("clients", "Clients", ({ clients }) => clients),
  countColumn("watches", "Watches", ({ watches }) => watches),
];

const collectionColumns: readonly Column<CollectionReport>[] = [
  {
    name: "name",
    title: "Name",
    by: ({ name }) => name,
    cell: ({ name }) => (
      <Link screen="data" to={{ selected: name }}>
        <SafeText text={name} max={60} />
      </Link>
    ),
  },
  textColumn("kind", "Kind", ({ kind }) => kind),
  countColumn("size", "Entries", ({ size }) => size),
  countColumn("bytes", "Size", ({ bytes }) => bytes, formatBytes),
  {
    name: "jobs",
    title: "Jobs",
    by: ({ queue }) => queue?.counts.failed ?? -1,
    cell: ({ queue }) => {
      if (queue === undefined) return "";
      const { waiting, running, failed } = queue.counts;
      const failedText = `${formatCount(failed)} failed`;
      return (
        <span>
          {queue.mode === "running" ? "" : `${queue.mode}, `}
          {formatCount(waiting)} waiting, {formatCount(running)} running,{" "}
          {failed > 0 ? <strong class="bad">{failedText}</strong> : failedText}
        </span>
      );
    },
  },
];

function Collections({ data: { collections, source } }: { readonly data: SharedData }) {
  const query = route.value.query.toLowerCase();
  return (
    <section class="stack" aria-labelledby="collections">
      <h2 id="collections">Collections, queues and event logs</h2>
      {collections.length === 0 ? (
        <p class="hint">
          There are no collections yet. Create a collection with <code>node.open(…)</code>.
        </p>
      ) : (
        <DataTable
          name="collections"
          caption="Table of collections and queues"
          columns={collectionColumns}
          rows={collections.filter(
            ({ name, group }) => !group && name.toLowerCase().includes(query),
          )}
          keyOf={({ name }) => name}
          onPick={({ name }) => updateRoute({ selected: name })}
        />
      )}
      <Shown count={collections.length} total={source.collections} />
    </section>
  );
}

/** Says so if a table has only the first rows. */
function Shown({ count, total }: { readonly count: number; readonly total: number }) {
  if (count === 0 || total <= count) return null;
  return (
    <p class="hint">
      The first {formatCount(count)} of {formatCount(total)} are shown.
    </p>
  );
}

const lockColumns: readonly Column<LockReport>[] = [
  textColumn("name", "Name", ({ name }) => name),
  textColumn("kind", "Kind", ({ kind }) => kind),
  {
    name: "holder",
    title: "Holder",
    by: ({ holder }) => (holder ? nameIn(view.value.snapshot, holder.peer) : ""),
    cell: ({ holder }) =>
      holder ? <PeerLink id={holder.peer} snapshot={view.value.snapshot} /> : "–",
  },
  {
    name: "token",
    title: "Fencing token",
    numeric: true,
    by: ({ holder }) => holder?.token ?? 0,
    cell: ({ holder }) => (holder ? <code>{holder.token}</code> : "–"),
  },
  {
    name: "waiting",
    title: "Waiting",
    by: ({ waiting }) => waiting,
    cell: ({ waiting, waiters }) => {
      const names = waiters.map((peer) => nameIn(view.value.snapshot, peer)).join(", ");
      const more =
        waiting > waiters.length ? ` and ${formatCount(waiting - waiters.length)} more` : "";
      return waiting === 0 ? "–" : <SafeText text={names + more} max={200} />;
    },
  },
];

function Locks({ peer }: { readonly peer: string }) {
  const section = useSection(peer, LocksSection, undefined, 1_000);
  const { locks, total = 0 } = section.state === "ready" ? section.value : {};
  return (
    <section class="stack" aria-labelledby="locks">
      <h2 id="locks">Locks and elections</h2>
      <SectionStatus section={section} />
      {locks?.length === 0 && <p class="hint">No lock is held at the moment.</p>}
      {locks !== undefined && locks.length > 0 && (
        <DataTable
          name="locks"
          caption="Table of locks"
          columns={lockColumns}
          rows={locks}
          keyOf={({ kind, name }) => `${kind} ${name}`}
        />
      )}
      <Shown count={locks?.length ?? 0} total={total} />
    </section>
  );
}

function timeColumn(name: "lastAt" | "nextAt", title: string): Column<ScheduleReport> {
  return { name, title, by: (row) => row[name] ?? 0, cell: (row) => formatDateTime(row[name]) };
}

const scheduleColumns: readonly Column<ScheduleReport>[] = [
  textColumn("name", "Name", ({ name }) => name),
  textColumn("queue", "Queue", ({ queue = "–" }) => queue),
  {
    name: "times",
    title: "Times",
    by: ({ times }) => times,
    cell: ({ times }) => (
      <code>
        <SafeText text={times} max={60} />
      </code>
    ),
  },
  textColumn("timeZone", "Time zone", ({ timeZone }) => timeZone),
  timeColumn("lastAt", "Last run"),
  timeColumn("nextAt", "Next run"),
];

/** The schedules that a data node reports, or only those that add jobs to queues. */
export function Schedules({
  peer,
  ofQueues = false,
}: {
  readonly peer: string;
  readonly ofQueues?: boolean;
}) {
  const section = useSection(peer, SchedulesSection, undefined, 1_000);
  const { schedules: all, next } = section.state === "ready" ? section.value : {};
  const schedules = all?.filter(({ queue }) => !ofQueues || queue !== undefined);
  return (
    <section class="stack" aria-labelledby="schedules">
      <h2 id="schedules">Schedules</h2>
      <SectionStatus section={section} />
      {schedules?.length === 0 && <p class="hint">There are no schedules.</p>}
      {schedules !== undefined && schedules.length > 0 && (
        <DataTable
          name="schedules"
          caption="Table of schedules"
          columns={scheduleColumns}
          rows={schedules}
          keyOf={({ queue, name }) => JSON.stringify([queue, name])}
        />
      )}
      {next !== undefined && (
        <p class="hint">
          There are more schedules. <code>mosaik data schedules</code> lists them all.
        </p>
      )}
    </section>
  );
}
