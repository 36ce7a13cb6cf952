import { formatBytes } from "@mosaik/primitives";
import type { DataNodeReport } from "@mosaik/store";
import { formatMargin } from "mosaik/internal";
import type { InspectFlags, ListFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import type { CliNode, NodeSession } from "../../network/join.ts";
import { showListing } from "../../network/listing.ts";
import { readDisappeared } from "../../network/names.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, formatCount, notice } from "../../output/printer.ts";
import { type CatchingUp, catchUpColumns } from "../groups/catch-up.ts";
import { findGroup, type GroupView, memberLabel, readGroupViews } from "../groups/views.ts";
import { type InspectedDataNode, readDataNodes } from "./data-nodes.ts";

/**
 * A row for a data node. If the node does not answer, the row has only what other nodes know about
 * it.
 */
type DataNodeRow = Partial<DataNodeReport> &
  CatchingUp & {
    readonly peer: string;
    readonly name: string;
    readonly state: "ready" | "catching up" | "halted" | "not ready" | "not inspected" | "missing";
  };

/** Prints the data nodes, and how many of them may fail. */
export async function dataStatus(
  environment: Environment,
  options: ListFlags & { readonly check?: true | undefined },
): Promise<void> {
  await showListing(environment, options, async (session, printer) => {
    const reports = await readDataNodes(environment, options, session);
    const group = findGroup(await readGroupViews(environment, options, session), reports[0].group);
    await readDisappeared(environment, options, session);
    const rows = rowsOf(reports, group);
    printer.list("dataNodes", rows, [...columns, ...catchUpColumns(rows)]);

    const isServed = reports.some(({ problem }) => problem === undefined);
    // A halted data node knows the cause, while the others only know that they have no leader.
    const halted = reports.find(({ peer }) => group.reports.get(peer)?.state === "halted");
    const problem = isServed ? undefined : (halted ?? reports[0]).problem;
    const titles = group.problems.map(({ title }) => title);
    const level = reports[0].quota?.level ?? "ok";
    if (level !== "ok") titles.push(`the key space is ${level.replace("-", " ")}`);
    const text = [formatMargin(group), ...(problem ? [problem] : titles)].join("; ");
    if (options.check && (!isServed || titles.length > 0)) throw new CliError("UNHEALTHY", text);
    notice(environment, options, text);
  });
}

/**
 * The group that replicates the key space.
 *
 * @throws `UNAVAILABLE` if there is no data node, or the reason why no data node can be inspected.
 */
export async function readKeyspaceGroup(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
): Promise<GroupView> {
  const [{ group }] = await readDataNodes(environment, options, session);
  return findGroup(await readGroupViews(environment, options, session), group);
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
    const { catchUp, haltedBy } = memberships.get(peer) ?? {};
    const whyNot = haltedBy ? "halted" : catchUp ? "catching up" : "not ready";
    const state = report.problem === undefined ? "ready" : whyNot;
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
