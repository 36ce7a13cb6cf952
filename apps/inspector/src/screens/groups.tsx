import { formatMargin, hasMargin, type ObservedGroup } from "mosaik/internal";
import { shortOf } from "../model/identity.ts";
import { type Column, countColumn, DataTable } from "../parts/data-table.tsx";
import { Link, PeerLink } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { view } from "../shell/app.ts";
import { route, updateRoute } from "../shell/route.ts";
import { Comparison, GroupDetail } from "./group-detail.tsx";

function learnersOf({ members }: ObservedGroup): number {
  return members.filter(({ voting, kind }) => !voting && kind !== "observer").length;
}

/** The number of voters that report the group as online. Those of another instance (split brain) do not count. */
function onlineOf({ members, best }: ObservedGroup): number {
  return members.filter(({ id, voting, own }) => voting && own?.online && id in best.members)
    .length;
}

const columns: readonly Column<ObservedGroup>[] = [
  {
    name: "name",
    title: "Group",
    by: ({ name }) => name,
    cell: ({ id, name }) => (
      <Link screen="groups" to={{ selected: id }}>
        <SafeText text={name} max={60} />
      </Link>
    ),
  },
  { name: "id", title: "Id", by: ({ id }) => id, cell: ({ id }) => <code>{shortOf(id)}</code> },
  {
    name: "leader",
    title: "Leader",
    by: ({ leader }) => leader ?? "",
    cell: ({ leader }) =>
      leader ? (
        <PeerLink id={leader} snapshot={view.value.snapshot} />
      ) : (
        <strong class="bad">none</strong>
      ),
  },
  {
    name: "voters",
    title: "Voters online",
    numeric: true,
    by: (group) => onlineOf(group) / Math.max(1, group.voters),
    cell: (group) => `${onlineOf(group)} of ${group.voters}`,
  },
  {
    name: "margin",
    title: "Fault tolerance",
    by: ({ mayLose }) => mayLose,
    cell: (group) => (
      <span class={hasMargin(group) ? "wraps" : "wraps short"}>{formatMargin(group)}</span>
    ),
  },
  countColumn("learners", "Learners", learnersOf),
  countColumn("observers", "Observers", ({ observers }) => observers),
  countColumn("commit", "Committed", ({ best }) => best.commit),
  {
    name: "states",
    title: "Replicas",
    by: ({ states }) => states,
    cell: ({ states }) => <Comparison states={states} />,
  },
];

/** The list of groups, or the details of the selected one. */
export function Groups() {
  const { groups } = view.value;
  const { selected, query } = route.value;
  const group = groups.find(({ id }) => id === selected);
  const wanted = query.toLowerCase();
  const rows = groups.filter(
    ({ name, id }) => name.toLowerCase().includes(wanted) || id.startsWith(wanted),
  );
  if (group !== undefined) return <GroupDetail group={group} />;
  return (
    <ScreenFrame title="Groups">
      {groups.length === 0 ? (
        <Empty title="No groups">
          None of the inspected nodes is in a group. Nodes form a group by calling{" "}
          <code>groups.join</code> with the same key.
        </Empty>
      ) : (
        <DataTable
          name="groups"
          caption="Groups"
          columns={columns}
          rows={rows}
          keyOf={({ id }) => id}
          onPick={({ id }) => updateRoute({ selected: id })}
        />
      )}
    </ScreenFrame>
  );
}
