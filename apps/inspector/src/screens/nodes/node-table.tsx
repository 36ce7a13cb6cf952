import { GroupsSection } from "@mosaik/groups/internal";
import { spaceOfMachine } from "@mosaik/store/internal";
import { StreamsSection } from "@mosaik/streams/internal";
import { ConnectionsSection, NodeSection } from "@mosaik/transport";
import { formatSpan } from "mosaik/internal";
import { goneCode, nameOf, roleOf } from "../../model/identity.ts";
import { type Peer, sectionOf } from "../../model/snapshot.ts";
import { type Column, countColumn, DataTable } from "../../parts/data-table.tsx";
import { formatDateTime } from "../../parts/format.ts";
import { PeerLink } from "../../parts/peer.tsx";
import { Id } from "../../parts/text.tsx";
import { view } from "../../shell/app.ts";
import { updateRoute } from "../../shell/route.ts";

function countOf(record: object | undefined): number {
  return record === undefined ? 0 : Object.keys(record).length;
}

const peerColumns: readonly Column<Peer>[] = [
  {
    name: "name",
    title: "Node",
    by: (peer) => nameOf(peer),
    cell: ({ id }) => <PeerLink id={id} snapshot={view.value.snapshot} />,
  },
  { name: "role", title: "Role", by: roleOf, cell: (peer) => roleOf(peer) },
  { name: "id", title: "Id", by: ({ id }) => id, cell: ({ id }) => <Id id={id} /> },
  {
    name: "access",
    title: "Inspection",
    by: ({ access }) => access?.state ?? "",
    cell: ({ access, heardAt }) => {
      if (access?.state === "failed" && access.code === goneCode)
        return <strong class="bad">missing since {formatDateTime(heardAt)}</strong>;
      return access?.state ?? "–";
    },
  },
  {
    name: "uptime",
    title: "Up for",
    numeric: true,
    by: (peer) => -(sectionOf(peer, NodeSection)?.startedAt ?? 0),
    cell: (peer) => {
      const node = sectionOf(peer, NodeSection);
      return node === undefined ? "–" : formatSpan(node.now - node.startedAt);
    },
  },
  countColumn("connections", "Connections", (peer) => countOf(sectionOf(peer, ConnectionsSection))),
];

const streamColumns: readonly Column<Peer>[] = [
  countColumn("produces", "Produces", (peer) => countOf(sectionOf(peer, StreamsSection)?.produced)),
  countColumn("consumes", "Consumes", (peer) => countOf(sectionOf(peer, StreamsSection)?.consumed)),
];

const groupsColumn = countColumn<Peer>("groups", "Groups", (peer) =>
  countOf(sectionOf(peer, GroupsSection)),
);

/** The columns about streams and groups are left out while the application has none. */
function columnsInUse(): Column<Peer>[] {
  const { streams, groups } = view.value;
  return [
    ...peerColumns,
    ...(streams.length > 0 ? streamColumns : []),
    ...(groups.some(({ name }) => spaceOfMachine(name) === undefined) ? [groupsColumn] : []),
  ];
}

/** A table of nodes. A click on a row opens its node. */
export function NodeTable({ peers }: { readonly peers: readonly Peer[] }) {
  return (
    <DataTable
      name="peers"
      caption="Nodes"
      columns={columnsInUse()}
      rows={peers}
      keyOf={({ id }) => id}
      onPick={({ id }) => updateRoute({ selected: id })}
    />
  );
}
