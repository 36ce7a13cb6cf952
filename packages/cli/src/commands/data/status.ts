import { formatBytes } from "@mosaik/primitives/internal";
import type { DataNodeReport } from "@mosaik/store/internal";
import { formatMargin } from "mosaik/internal";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { showListing } from "../../network/listing.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, formatCount, notice } from "../../output/printer.ts";
import { type CatchingUp, catchUpColumns } from "../groups/catch-up.ts";
import { type GroupView, memberLabel, readGroupViews } from "../groups/views.ts";
import {
  chooseSpaces,
  type InspectedDataNode,
  type InspectedSpace,
  readSpaces,
  spaceColumn,
} from "./data-nodes.ts";
import type { DataListFlags } from "./listing.ts";

/**
 * A row for a data node. If the node does not answer, the row has only what other nodes know about
 * it.
 */
type DataNodeRow = Partial<Omit<DataNodeReport, "space">> &
  CatchingUp & {
    readonly space?: string | undefined;
    readonly peer: string;
    readonly name: string;
    readonly state: "ready" | "catching up" | "halted" | "not ready" | "not inspected" | "missing";
  };

/** Prints the data nodes, and how many of them may fail. */
export async function dataStatus(
  environment: Environment,
  options: DataListFlags & { readonly check?: true | undefined },
): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    const [all, groups] = await Promise.all([
      readSpaces(environment, options, session),
      readGroupViews(environment, options, session),
    ]);
    const areSeveral = all.length > 1;
    const spaces = chooseSpaces(all, options).map((space) => {
      const group = groups.find(({ id }) => id === space.dataNodes[0]?.group);
      const rows = group ? rowsOf(space.dataNodes, group) : [];
      const named = rows.map((row) => ({ ...row, space: areSeveral ? space.name : undefined }));
      return { name: space.name, rows: named, ...judge(space, group) };
    });
    const rows = spaces.flatMap((space) => space.rows);
    const shown = areSeveral ? columns.toSpliced(1, 0, spaceColumn) : columns;
    printer.list("dataNodes", rows, [...shown, ...catchUpColumns(rows)]);

    const lineOf = ({ name, text }: (typeof spaces)[number]) =>
      areSeveral ? `${name}: ${text}` : text;
    const troubled = spaces.filter(({ isHealthy }) => !isHealthy);
    if (options.check && troubled.length > 0)
      throw new CliError("UNHEALTHY", troubled.map(lineOf).join(". "));
    notice(environment, options, spaces.map(lineOf).join("\n"));
  });
}

function judge(
  { dataNodes, problem }: InspectedSpace,
  group: GroupView | undefined,
): { readonly isHealthy: boolean; readonly text: string } {
  if (group === undefined)
    return { isHealthy: false, text: problem ?? "its data nodes do not answer" };
  // A halted data node knows the cause, while the others only know that they have no leader.
  const halted = dataNodes.find(({ peer }) => group.reports.get(peer)?.state === "halted");
  const cause = problem && (halted?.problem ?? problem);
  const titles = group.problems.map(({ title }) => title);
  const { quota, move } = dataNodes[0] ?? {};
  const level = quota?.level ?? "ok";
  if (level !== "ok") titles.push(`the key space is ${level.replace("-", " ")}`);
  const moving = move ? [`a move from '${move.from}' to '${move.to}' is under way`] : [];
  const text = [formatMargin(group), ...(cause ? [cause] : titles), ...moving].join("; ");
  return { isHealthy: problem === undefined && titles.length === 0, text };
}

function rowsOf(
  reports: readonly InspectedDataNode[],
  { best, members, reports: memberships }: GroupView,
): DataNodeRow[] {
  const rows = new Map<string, DataNodeRow>();
  for (const member of members.filter(({ id }) => id in best.members)) {
    const { peer, voting, bonded } = member;
    const state = bonded ? "not inspected" : "missing";
    rows.set(peer, { peer, name: memberLabel(member), state, role: voting ? "voter" : "spare" });
  }
  for (const { peer, ...report } of reports) {
    const { catchUp, haltedBy, alarms = [] } = memberships.get(peer) ?? {};
    const whyNot = haltedBy ? "halted" : catchUp ? "catching up" : "not ready";
    const isHung = alarms.some(({ kind }) => kind === "hung-disk");
    const state = report.problem === undefined && !isHung ? "ready" : whyNot;
    rows.set(peer, { peer, name: peerLabel(peer), state, ...report, ...(catchUp && { catchUp }) });
  }
  return [...rows.values()].sort((a, b) => (a.name + a.peer < b.name + b.peer ? -1 : 1));
}

const countColumn = (
  field: "collections" | "entries" | "clients" | "watches",
): Column<DataNodeRow> => ({
  title: field.toUpperCase(),
  of: (row) => formatCount(row[field]),
  align: "right",
});

const columns: readonly Column<DataNodeRow>[] = [
  { title: "DATA NODE", of: ({ name }) => name, full: ({ peer }) => peer, style: () => "cyan" },
  { title: "ROLE", of: ({ role = "" }) => role },
  {
    title: "STATE",
    of: ({ state }) => state,
    style: ({ state }) => (state === "ready" ? "green" : state === "missing" ? "red" : "yellow"),
  },
  {
    title: "STORAGE",
    of: ({ durable }) => (durable === undefined ? "" : durable ? "disk" : "memory"),
  },
  countColumn("collections"),
  countColumn("entries"),
  {
    title: "SIZE",
    of: ({ bytes }) => (bytes === undefined ? "" : formatBytes(bytes)),
    align: "right",
  },
  {
    title: "QUOTA",
    of: ({ quota }) =>
      quota === undefined
        ? ""
        : `${Math.floor((100 * quota.usedBytes) / quota.limitBytes)}% of ${formatBytes(quota.limitBytes)}`,
    style: ({ quota }) =>
      quota && quota.level !== "ok" ? (quota.level === "full" ? "red" : "yellow") : undefined,
    align: "right",
  },
  countColumn("clients"),
  countColumn("watches"),
];
