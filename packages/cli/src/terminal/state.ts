import { isNameTag } from "@mosaik/primitives/internal";
import {
  type ComparedReport,
  compareReports,
  groupsOf,
  memberCountOf,
  nameFrom,
  type ObservedGroup,
  perSecond,
  streamsOf,
} from "mosaik/internal";
import type { GroupHealth, NetworkHealth, NodeReport } from "mosaik/operations";
import { type StreamRow, streamRow } from "../output/stream-row.ts";

/** The tables that `top` can show. */
export const tabs = ["overview", "peers", "streams", "groups"] as const;

/** One of the {@link tabs}, or the page that the host program added. */
export type Tab = (typeof tabs)[number] | "page";

/** The view that the user selected. */
export interface TopState {
  readonly tab: Tab;
  /** True if the host program added a page. */
  readonly hasPage: boolean;
  /** Index of the column that sorts the rows. */
  readonly sort: number;
  readonly descending: boolean;
  /** Shows only rows with this text. */
  readonly filter: string;
  /** True while the filter is being typed. */
  readonly isFiltering: boolean;
  /** Index of the first visible row. */
  readonly scroll: number;
}

/** The initial view. */
export const initialState: TopState = {
  tab: "overview",
  hasPage: false,
  sort: 0,
  descending: false,
  filter: "",
  isFiltering: false,
  scroll: 0,
};

/** A row of the table of peers. */
export interface TopPeerRow {
  readonly peer: string;
  readonly name: string;
  readonly tags: readonly string[];
  readonly isInspectable: boolean;
  readonly connections: number;
  readonly relayed: number;
  readonly rttMs: number | undefined;
  readonly sentPerSecond: number;
  readonly receivedPerSecond: number;
  readonly uptimeMs: number | undefined;
}

/** A row of the table of groups. */
export interface TopGroupRow extends GroupHealth {
  readonly term: number;
  readonly members: number;
  readonly committed: number;
  readonly lag: number;
}

/** The rows of all tables. */
export interface TopRows {
  readonly peers: readonly TopPeerRow[];
  readonly streams: readonly StreamRow[];
  readonly groups: readonly TopGroupRow[];
  readonly health: NetworkHealth;
}

/** Computes the rows from the verdict and the nodes' reports. The reports from `before` give the rates. */
export function rowsOf(
  health: NetworkHealth,
  reports: readonly NodeReport[],
  before: readonly NodeReport[],
): TopRows {
  const compared = compareReports(reports, before);
  const groups = groupsOf(reports).flatMap((group) => {
    const assessed = health.groups.find(({ id }) => id === group.id);
    return assessed === undefined ? [] : [groupRow(assessed, group)];
  });
  return {
    peers: compared.map(peerRow),
    streams: streamsOf(compared).map(streamRow),
    groups,
    health,
  };
}

function peerRow({ peer, node, connections = {}, earlier }: ComparedReport): TopPeerRow {
  const then = earlier?.connections;
  const rate = (name: "bytesSent" | "bytesReceived"): number =>
    perSecond(traffic(connections, name), then && traffic(then.value, name), then?.elapsedMs) ?? 0;
  const all = Object.values(connections);
  const rtts = all.map(({ rttMs }) => rttMs).sort((a, b) => a - b);
  return {
    peer,
    name: nameFrom(node?.tags ?? [], peer),
    tags: (node?.tags ?? []).filter((tag) => !isNameTag(tag)),
    isInspectable: node !== undefined,
    connections: all.length,
    relayed: all.filter(({ path }) => path === "relay").length,
    rttMs: rtts[Math.floor(rtts.length / 2)],
    sentPerSecond: rate("bytesSent"),
    receivedPerSecond: rate("bytesReceived"),
    uptimeMs: node === undefined ? undefined : node.now - node.startedAt,
  };
}

function traffic(
  connections: NonNullable<NodeReport["connections"]>,
  name: "bytesSent" | "bytesReceived",
): number {
  return Object.values(connections)
    .flatMap(({ protocols }) => Object.values(protocols))
    .reduce((sum, one) => sum + one[name], 0);
}

function groupRow(health: GroupHealth, group: ObservedGroup): TopGroupRow {
  const { best, reports } = group;
  const { term, commit: committed } = best;
  return {
    ...health,
    term,
    committed,
    members: memberCountOf(group),
    lag: Math.max(0, ...[...reports.values()].map(({ applied }) => committed - applied)),
  };
}

/** The tabs in the order of their number keys. */
export function tabsOf({ hasPage }: TopState): readonly Tab[] {
  return hasPage ? [...tabs, "page"] : tabs;
}

/** Returns the state after a key press, or how the key closes the dashboard. */
export function press(state: TopState, key: string): TopState | "quit" | "interrupt" {
  if (key === "\u0003") return "interrupt";
  if (state.isFiltering) return pressInFilter(state, key);
  const all = tabsOf(state);
  const at = all.indexOf(state.tab);
  const numbered = /^\d$/.test(key) ? all[Number(key)] : undefined;
  if (numbered !== undefined) return { ...state, tab: numbered, sort: 0, scroll: 0 };
  switch (key) {
    case "q":
      return "quit";
    case "\t":
      return { ...state, tab: all[(at + 1) % all.length] ?? "overview", sort: 0, scroll: 0 };
    case "s":
      return { ...state, sort: state.sort + 1 };
    case "r":
      return { ...state, descending: !state.descending };
    case "/":
      return { ...state, isFiltering: true };
    case "\u001b[A":
    case "k":
      return { ...state, scroll: Math.max(0, state.scroll - 1) };
    case "\u001b[B":
    case "j":
      return { ...state, scroll: state.scroll + 1 };
    case "\u001b":
      return { ...state, filter: "" };
    default:
      return state;
  }
}

function pressInFilter(state: TopState, key: string): TopState {
  const { filter } = state;
  if (key === "\r" || key === "\n") return { ...state, isFiltering: false };
  if (key === "\u001b") return { ...state, isFiltering: false, filter: "" };
  if (key === "\u007f" || key === "\b") return { ...state, filter: filter.slice(0, -1), scroll: 0 };
  if (/^\P{C}+$/u.test(key)) return { ...state, filter: (filter + key).slice(0, 64), scroll: 0 };
  return state;
}

/** The milliseconds between two readings of a node, or 0 if one of them is missing. */
export function timeBetween(earlier: NodeReport | undefined, later: NodeReport): number {
  if (earlier?.readAt === undefined || later.readAt === undefined) return 0;
  return later.readAt.getTime() - earlier.readAt.getTime();
}
