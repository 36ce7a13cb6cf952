import { formatBytes } from "@mosaik/primitives/internal";
import { type DataNode, hasDataNodes, type Space, spacesIn } from "../../model/data.ts";
import {
  type AbsentDataNode,
  absentDataNodesIn,
  isDataNodeOffered,
  isStoreDown,
} from "../../model/outage.ts";
import { sanitize } from "../../model/sanitize.ts";
import { CatchUpBar } from "../../parts/catch-up.tsx";
import { type Column, countColumn, DataTable, textColumn } from "../../parts/data-table.tsx";
import { Link, peerColumn } from "../../parts/peer.tsx";
import { ScreenFrame } from "../../parts/states.tsx";
import { TableSection } from "../../parts/table-section.tsx";
import { SafeText } from "../../parts/text.tsx";
import { useRead } from "../../parts/use-read.ts";
import { view } from "../../shell/app.ts";
import type { OutputOf } from "../../shell/server.ts";
import { nameColumn, timeColumn } from "./columns.tsx";
import { Machines, Obstacles } from "./machines.tsx";
import { hasSpaces, Moves, withSpace } from "./spaces.tsx";
import { DataStatus, NoDataNodes } from "./states.tsx";

/** The data nodes as they describe themselves, which also works while they serve no requests. */
export function Storage() {
  const spaces = spacesIn(view.value);
  const [first] = spaces;
  if (isStoreDown(view.value)) {
    return (
      <ScreenFrame title="Storage">
        <AbsentDataNodes />
      </ScreenFrame>
    );
  }
  if (!hasDataNodes(view.value.snapshot)) {
    return (
      <ScreenFrame title="Storage">
        <AbsentDataNodes />
        {isDataNodeOffered(view.value) ? (
          <p class="hint">The network has data nodes, but none of them has been inspected.</p>
        ) : (
          <NoDataNodes />
        )}
      </ScreenFrame>
    );
  }
  const isServed = spaces.some(({ dataNodes: [best] }) => best && best.problem === undefined);
  if (first !== undefined && spaces.length === 1) {
    return (
      <ScreenFrame title="Storage" tools={<GroupLink of={first} />}>
        <Obstacles />
        <DataNodes of={first} caption="Data nodes" />
        <AbsentDataNodes />
        <Machines />
        {isServed && <Largest />}
      </ScreenFrame>
    );
  }
  return (
    <ScreenFrame title="Storage">
      <Moves />
      <Obstacles />
      <AbsentDataNodes />
      <Machines />
      {spaces.map((space) => (
        <section key={space.name} class="stack" aria-labelledby={`space-${space.name}`}>
          <header class="space-title">
            <h2 id={`space-${space.name}`}>
              Space <SafeText text={space.name} max={40} />
            </h2>
            <GroupLink of={space} />
          </header>
          <DataNodes of={space} caption={`Data nodes of ${sanitize(space.name, 40)}`} />
        </section>
      ))}
      {isServed && <Largest />}
    </ScreenFrame>
  );
}

const absences = { missing: "missing", silent: "does not answer", left: "has left" } as const;

const absentColumns: readonly Column<AbsentDataNode>[] = [
  peerColumn("peer", "Data node"),
  {
    name: "state",
    title: "State",
    by: ({ state }) => state,
    cell: ({ state }) => <strong class="bad">{absences[state]}</strong>,
  },
  timeColumn("since", "Since", ({ at }) => at),
];

const spacesColumn = textColumn<AbsentDataNode>("spaces", "Spaces", ({ spaces }) =>
  spaces.join(", "),
);

function AbsentDataNodes() {
  return (
    <TableSection
      title="Data nodes that are down"
      name="absent"
      caption="Table of the data nodes that are down"
      columns={hasSpaces() ? [...absentColumns, spacesColumn] : absentColumns}
      rows={absentDataNodesIn(view.value)}
      keyOf={({ peer }) => peer}
    />
  );
}

function GroupLink({ of: { dataNodes } }: { readonly of: Space }) {
  const [best] = dataNodes;
  if (best === undefined) return null;
  return (
    <Link screen="groups" to={{ selected: best.group }}>
      Group of the data nodes
    </Link>
  );
}

function DataNodes({
  of: { dataNodes: reported },
  caption,
}: {
  readonly of: Space;
  readonly caption: string;
}) {
  // The last report of a data node that no longer answers would show it as ready.
  const absent = new Set(absentDataNodesIn(view.value).map(({ peer }) => peer));
  const dataNodes = reported.filter(({ peer }) => !absent.has(peer));
  const [best] = dataNodes;
  if (best === undefined) return <p class="notice error">None of its data nodes answers.</p>;
  return (
    <>
      {best.problem !== undefined && (
        <p class="notice error">
          No data node serves requests: <SafeText text={best.problem} max={400} />
        </p>
      )}
      <DataTable
        name="data-nodes"
        caption={caption}
        columns={dataNodeColumns}
        rows={dataNodes}
        keyOf={(row) => row.peer}
      />
    </>
  );
}

const dataNodeColumns: readonly Column<DataNode>[] = [
  peerColumn("peer", "Data node"),
  textColumn("role", "Role", ({ role }) => role),
  {
    name: "state",
    title: "State",
    by: ({ problem = "" }) => problem,
    cell: ({ problem, catchUp, transit }) => {
      if (problem === undefined) return transit ?? "ready";
      if (catchUp) return <CatchUpBar progress={catchUp} />;
      return transit ?? <strong class="bad">not ready</strong>;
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

type Stored = OutputOf<"data.largest">["largest"][number];

function screenOf({ kind }: Stored): string {
  if (kind === "event-log") return "logs";
  return kind === "queue" || kind === "consumer-group" ? "queues" : "data";
}

const largestColumns: readonly Column<Stored>[] = [
  nameColumn("Name", screenOf),
  textColumn("kind", "Kind", ({ kind }) => kind),
  countColumn("bytes", "Size", ({ bytes }) => bytes, formatBytes),
];

/** What takes up the quota, with links to where it can be removed. */
function Largest() {
  const read = useRead("data.largest", {}, { everyMs: 5_000 });
  const { largest, isCut } = read.value ?? {};
  if (largest?.length === 0) return null;
  return (
    <section class="stack" aria-labelledby="largest">
      <h2 id="largest">What takes the most room</h2>
      <DataStatus of={read} />
      {largest && (
        <DataTable
          name="largest"
          caption="Table of the largest collections, queues and event logs"
          columns={withSpace(largestColumns)}
          rows={largest}
          keyOf={({ space, name }) => `${space} ${name}`}
        />
      )}
      {isCut && (
        <p class="hint">
          There are too many collections to compare them all here.{" "}
          <code>mosaik collections ls</code> lists their sizes.
        </p>
      )}
    </section>
  );
}
