import { type DataNode, dataNodesIn } from "../../model/data.ts";
import { CatchUpBar } from "../../parts/catch-up.tsx";
import { type Column, countColumn, DataTable, textColumn } from "../../parts/data-table.tsx";
import { formatBytes } from "../../parts/format.ts";
import { Link, peerColumn } from "../../parts/peer.tsx";
import { ScreenFrame } from "../../parts/states.tsx";
import { SafeText } from "../../parts/text.tsx";
import { view } from "../../shell/app.ts";
import { NoDataNodes } from "./states.tsx";

/** The data nodes as they describe themselves, which also works while they serve no requests. */
export function Storage() {
  const dataNodes = dataNodesIn(view.value.snapshot);
  const [best] = dataNodes;
  if (best === undefined) {
    return (
      <ScreenFrame title="Storage">
        <NoDataNodes />
      </ScreenFrame>
    );
  }
  return (
    <ScreenFrame
      title="Storage"
      tools={
        <Link screen="groups" to={{ selected: best.group }}>
          Group of the data nodes
        </Link>
      }
    >
      {best.problem !== undefined && (
        <p class="notice error">
          No data node serves requests: <SafeText text={best.problem} max={400} />
        </p>
      )}
      <DataTable
        name="data-nodes"
        caption="Data nodes"
        columns={dataNodeColumns}
        rows={dataNodes}
        keyOf={(row) => row.peer}
      />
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
