import { formatMargin } from "mosaik/internal";
import type { Group } from "../model/groups.ts";
import { shortOf } from "../model/identity.ts";
import { type Column, DataTable } from "../parts/data-table.tsx";
import { formatCount } from "../parts/format.ts";
import { Link, PeerLink } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { view } from "../shell/app.ts";
import { route, updateRoute } from "../shell/route.ts";
import { Comparison, GroupDetail } from "./group-detail.tsx";

function learnersOf({ members }: Group): number {
  return members.filter(({ voting, kind }) => !voting && kind !== "observer").length;
}

const healthOf = (id: string) => view.value.health.groups.find((group) => group.id === id);

const columns: readonly Column<Group>[] = [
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
    by: ({ leader }) => leader?.peer ?? "",
    cell: ({ leader }) =>
      leader ? (
        <PeerLink id={leader.peer} snapshot={view.value.snapshot} />
      ) : (
        <strong class="bad">none</strong>
      ),
  },
  {
    name: "voters",
    title: "Voters online",
    numeric: true,
    by: ({ online, voters }) => online / Math.max(1, voters),
    cell: ({ online, voters }) => `${online} of ${voters}`,
  },
  {
    name: "margin",
    title: "Fault tolerance",
    by: ({ id }) => healthOf(id)?.mayLose ?? -1,
    cell: ({ id }) => {
      const health = healthOf(id);
      if (health === undefined) return "–";
      const isSafe = health.canCommit && health.mayLose > 0;
      return <span class={isSafe ? "" : "short"}>{formatMargin(health)}</span>;
    },
  },
  {
    name: "learners",
    title: "Learners",
    numeric: true,
    by: (group) => learnersOf(group),
    cell: (group) => learnersOf(group),
  },
  {
    name: "observers",
    title: "Observers",
    numeric: true,
    by: ({ observers }) => observers,
    cell: ({ observers }) => observers,
  },
  {
    name: "commit",
    title: "Committed",
    numeric: true,
    by: ({ commit }) => commit,
    cell: ({ commit }) => formatCount(commit),
  },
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
