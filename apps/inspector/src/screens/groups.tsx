import { formatMargin, hasMargin, type ObservedGroup } from "mosaik/internal";
import type { GroupHealth } from "mosaik/operations";
import { lostSpaceGroupsIn } from "../model/data.ts";
import { shortOf } from "../model/identity.ts";
import { type Column, countColumn, DataTable } from "../parts/data-table.tsx";
import { Link, PeerLink } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { view } from "../shell/app.ts";
import { route, updateRoute } from "../shell/route.ts";
import { Comparison, GroupDetail, LostGroupDetail } from "./group-detail.tsx";

/** A group, or only its last health if all its members have disappeared. */
type Row = ObservedGroup | GroupHealth;

function isReported(row: Row): row is ObservedGroup {
  return "best" in row;
}

/** A lost group that this page has never seen has only a stand-in for its id. */
function hasOwnId(row: Row): boolean {
  return isReported(row) || view.value.health.history.groups.some(({ id }) => id === row.id);
}

function ifReported<Value>(of: (group: ObservedGroup) => Value): (row: Row) => Value | undefined {
  return (row) => (isReported(row) ? of(row) : undefined);
}

function learnersOf({ members }: ObservedGroup): number {
  return members.filter(({ voting, kind }) => !voting && kind !== "observer").length;
}

const columns: readonly Column<Row>[] = [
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
  {
    name: "id",
    title: "Id",
    by: ({ id }) => id,
    cell: (row) => (hasOwnId(row) ? <code>{shortOf(row.id)}</code> : "–"),
  },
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
    title: "Voters present",
    numeric: true,
    by: (group) => group.present / Math.max(1, group.voters),
    cell: (group) => `${group.present} of ${group.voters}`,
  },
  {
    name: "margin",
    title: "Fault tolerance",
    by: ({ mayLose }) => mayLose,
    cell: (group) => (
      <span class={hasMargin(group) ? "wraps" : "wraps short"}>
        {isReported(group) ? formatMargin(group) : "all members are missing"}
      </span>
    ),
  },
  countColumn("learners", "Learners", ifReported(learnersOf)),
  countColumn(
    "observers",
    "Observers",
    ifReported(({ observers }) => observers),
  ),
  countColumn(
    "commit",
    "Committed",
    ifReported(({ best }) => best.commit),
  ),
  {
    name: "states",
    title: "Replicas",
    by: (row) => (isReported(row) ? row.states : ""),
    cell: (row) => (isReported(row) ? <Comparison states={row.states} /> : "–"),
  },
];

/** The list of groups, or the details of the selected one. */
export function Groups() {
  const { groups: reported, health } = view.value;
  // The health may be a moment older than the reports. A group must not vanish in that moment.
  const unreported = health.groups.filter(({ id }) => !reported.some((one) => one.id === id));
  const groups: readonly Row[] = [...reported, ...unreported, ...lostSpaceGroupsIn(view.value)];
  const { selected, query } = route.value;
  const group = groups.find(({ id }) => id === selected);
  const wanted = query.toLowerCase();
  const rows = groups.filter(
    ({ name, id }) => name.toLowerCase().includes(wanted) || id.startsWith(wanted),
  );
  if (group !== undefined)
    return isReported(group) ? <GroupDetail group={group} /> : <LostGroupDetail group={group} />;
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
