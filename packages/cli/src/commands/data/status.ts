import { clampedDate, formatBytes } from "@mosaik/primitives/internal";
import type { DataNodeReport, Drain } from "@mosaik/store/internal";
import { formatDrain, formatHeld, formatMargin, type ObservedMachine } from "mosaik/internal";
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
  readDataNodes,
  readSpaces,
  spaceColumn,
} from "./data-nodes.ts";
import type { DataListFlags } from "./listing.ts";

/**
 * A row for a replica, or for a data node that holds nothing. If the node does not answer, the row has
 * only what other nodes know about it.
 */
type DataNodeRow = Partial<
  Omit<DataNodeReport, "space" | "now" | "move"> & ReturnType<typeof timesOf>
> &
  CatchingUp & {
    readonly space?: string | undefined;
    readonly peer: string;
    readonly name: string;
    readonly state:
      | "ready"
      | "catching up"
      | "arriving"
      | "leaving"
      | "holds nothing"
      | "halted"
      | "not ready"
      | "not inspected"
      | "missing";
    readonly drain?: Drain | undefined;
  };

/** Prints which data node holds what, and how many of them may fail. */
export async function dataStatus(
  environment: Environment,
  options: DataListFlags & { readonly check?: true | undefined },
): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    const answers = readDataNodes(environment, options, session);
    const [{ placement, silent }, all, groups] = await Promise.all([
      answers,
      readSpaces(environment, options, session, answers),
      readGroupViews(environment, options, session),
    ]);
    const { planner } = placement;
    const machines = placement.machines.toSorted((a, b) =>
      peerLabel(a.peer) < peerLabel(b.peer) ? -1 : 1,
    );
    const areSeveral = all.length > 1;
    const spaces = chooseSpaces(all, options).map((space) => {
      const group = groups.find(({ id }) => id === space.dataNodes[0]?.group);
      const rows = group ? rowsOf(space.dataNodes, group, machines) : [];
      const named = rows.map((row) => ({ ...row, space: areSeveral ? space.name : undefined }));
      return { name: space.name, rows: named, ...judge(space, group) };
    });
    const isWhole = options.space === undefined;
    const held = spaces.flatMap((space) => space.rows);
    const rows = [...held, ...(isWhole ? otherRows(held, machines, silent) : [])].map(
      (row): DataNodeRow => ({ ...row, drain: planner?.drains[row.peer] }),
    );
    const shown = areSeveral ? columns.toSpliced(1, 0, spaceColumn) : columns;
    printer.list("dataNodes", rows, [...shown, ...drainColumns(rows), ...catchUpColumns(rows)]);
    if (printer.format === "table" && areSeveral && isWhole)
      printer.lines([[], ...printer.table(machines, machineColumns)]);

    const lineOf = ({ name, text }: (typeof spaces)[number]) =>
      areSeveral ? `${name}: ${text}` : text;
    const obstacles = (planner?.obstacles ?? [])
      .filter(({ space }) => isWhole || spaces.some(({ name }) => name === space))
      .map(({ message }) => message);
    const troubles = [...spaces.filter(({ isHealthy }) => !isHealthy).map(lineOf), ...obstacles];
    if (options.check && troubles.length > 0) throw new CliError("UNHEALTHY", troubles.join(". "));
    const blocked = rows.flatMap(({ name, drain }) =>
      drain?.reason === undefined ? [] : `the drain of ${name} is blocked: ${drain.reason}`,
    );
    const lines = new Set([...spaces.map(lineOf), ...obstacles, ...blocked]);
    notice(environment, options, [...lines].join("\n"));
  });
}

/** The rows of the data nodes that no space lists. */
function otherRows(
  held: readonly DataNodeRow[],
  machines: readonly ObservedMachine[],
  silent: readonly string[],
): DataNodeRow[] {
  const empty = machines.filter(({ holds }) => holds.length === 0);
  return [
    ...empty.map(({ peer }) => ({ peer, state: "holds nothing" }) as const),
    ...silent.map((peer) => ({ peer, state: "not inspected" }) as const),
  ]
    .filter(({ peer }) => !held.some((row) => row.peer === peer))
    .map(({ peer, state }) => ({ peer, name: peerLabel(peer), state }));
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
  machines: readonly ObservedMachine[],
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
    const { transit, isSick } =
      machines
        .find((one) => one.peer === peer)
        ?.holds.find(({ space }) => space === report.space) ?? {};
    const own = report.problem === undefined && !isHung ? "ready" : whyNot;
    const state = isSick ? own : (transit ?? own);
    rows.set(peer, {
      peer,
      name: peerLabel(peer),
      state,
      ...report,
      ...timesOf(report),
      ...(catchUp && { catchUp }),
    });
  }
  return [...rows.values()].sort((a, b) => (a.name + a.peer < b.name + b.peer ? -1 : 1));
}

function timesOf({ now, move }: Pick<DataNodeReport, "now" | "move">) {
  return {
    now: clampedDate(now),
    move: move && { ...move, startedAt: clampedDate(move.startedAt) },
  };
}

/** A column for the drained data nodes, or no column if there are none. */
function drainColumns(rows: readonly DataNodeRow[]): Column<DataNodeRow>[] {
  if (rows.every(({ drain }) => drain === undefined)) return [];
  return [{ title: "DRAIN", of: ({ drain }) => (drain ? formatDrain(drain) : "") }];
}

const machineColumns: readonly Column<ObservedMachine>[] = [
  { title: "DATA NODE", of: ({ peer }) => peerLabel(peer), style: () => "cyan" },
  {
    title: "USED",
    importance: 3,
    of: ({ usedBytes, quotaBytes }) => `${formatBytes(usedBytes)} of ${formatBytes(quotaBytes)}`,
    align: "right",
  },
  { title: "HOLDS", holds: "prose", of: formatHeld },
];

const countColumn = (
  field: "collections" | "entries" | "clients" | "watches",
): Column<DataNodeRow> => ({
  title: field.toUpperCase(),
  importance: 1,
  of: (row) => formatCount(row[field]),
  align: "right",
});

const columns: readonly Column<DataNodeRow>[] = [
  { title: "DATA NODE", of: ({ name }) => name, full: ({ peer }) => peer, style: () => "cyan" },
  { title: "ROLE", importance: 3, of: ({ role = "" }) => role },
  {
    title: "STATE",
    of: ({ state }) => state,
    style: ({ state }) => {
      if (state === "holds nothing") return "dim";
      return state === "ready" ? "green" : state === "missing" ? "red" : "yellow";
    },
  },
  {
    title: "STORAGE",
    importance: 2,
    of: ({ durable }) => (durable === undefined ? "" : durable ? "disk" : "memory"),
  },
  countColumn("collections"),
  countColumn("entries"),
  {
    title: "SIZE",
    importance: 2,
    of: ({ bytes }) => (bytes === undefined ? "" : formatBytes(bytes)),
    align: "right",
  },
  {
    title: "QUOTA",
    importance: 3,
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
