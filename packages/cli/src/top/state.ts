import type { PeerId } from "@mosaik/primitives";
import { nameFrom } from "mosaik/internal";
import type { GroupHealth, NetworkHealth, NodeReport } from "mosaik/operations";
import { type GroupView, toGroupViews } from "../commands/groups/views.ts";
import { type StreamFacts, type StreamRow, streamRows } from "../commands/streams/list.ts";

/** The tables that `top` can show. */
export const tabs = ["overview", "peers", "streams", "groups"] as const;

/** One of the {@link tabs}, or the page that the host program added. */
export type Tab = (typeof tabs)[number] | "page";

/** The reports of all nodes. `at` is a monotonic time in milliseconds. */
export interface Sample {
  readonly at: number;
  readonly reports: readonly NodeReport[];
  readonly health: NetworkHealth;
}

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
  readonly commit: number;
  readonly lag: number;
}

/** The rows of all tables. */
export interface TopRows {
  readonly peers: readonly TopPeerRow[];
  readonly streams: readonly StreamRow[];
  readonly groups: readonly TopGroupRow[];
  readonly health: NetworkHealth;
  /** Number of nodes that could not be inspected. */
  readonly silent: number;
}

/** Computes the rows from two successive samples. */
export function rowsOf(before: Sample | undefined, now: Sample): TopRows {
  const then = before ?? now;
  // The verdict also covers the dashboard's own node, whose report is not in the sample. That node
  // may be the only member of a group that has answered.
  const reported = now.health.groups.filter(({ id }) =>
    now.reports.some(({ groups }) => groups?.[id] !== undefined),
  );
  return {
    peers: now.reports.map((report) => peerRow(then, now, report)),
    streams: streamRows(streamFacts(then), streamFacts(now)),
    groups: toGroupViews(now.reports, { ...now.health, groups: reported }).map(groupRow),
    health: now.health,
    silent: now.reports.filter(({ node }) => node === undefined).length,
  };
}

function peerRow(then: Sample, now: Sample, report: NodeReport): TopPeerRow {
  const { peer, node, connections = {} } = report;
  const before = then.reports.find((one) => one.peer === peer);
  const seconds = (now.at - then.at) / 1_000;
  const rate = (name: "bytesSent" | "bytesReceived"): number =>
    seconds <= 0 || before === undefined
      ? 0
      : Math.max(0, (traffic(report, name) - traffic(before, name)) / seconds);
  const all = Object.values(connections);
  const rtts = all.map(({ rttMs }) => rttMs).sort((a, b) => a - b);
  return {
    peer,
    name: nameFrom(node?.tags ?? [], peer),
    tags: node?.tags ?? [],
    isInspectable: node !== undefined,
    connections: all.length,
    relayed: all.filter(({ path }) => path === "relay").length,
    rttMs: rtts[Math.floor(rtts.length / 2)],
    sentPerSecond: rate("bytesSent"),
    receivedPerSecond: rate("bytesReceived"),
    uptimeMs: node === undefined ? undefined : node.now - node.startedAt,
  };
}

function traffic({ connections = {} }: NodeReport, name: "bytesSent" | "bytesReceived"): number {
  return Object.values(connections)
    .flatMap(({ protocols }) => Object.values(protocols))
    .reduce((sum, one) => sum + one[name], 0);
}

function streamFacts({ at, reports }: Sample): StreamFacts {
  const reported = reports.flatMap(
    ({ peer, streams }) => (streams === undefined ? [] : [{ by: peer as PeerId, ...streams }]), // the reports have peer ids
  );
  return {
    produced: reported.flatMap(({ by, produced }) =>
      Object.values(produced).map((one) => ({ ...one, by, at })),
    ),
    consumed: reported.flatMap(({ by, consumed }) =>
      Object.values(consumed).map((one) => ({ ...one, by })),
    ),
    silent: reports.length - reported.length,
  };
}

function groupRow(group: GroupView): TopGroupRow {
  const { term, commit, members } = group.best.view;
  return {
    ...group.health,
    term,
    commit,
    members: Object.keys(members).length,
    lag: Math.max(0, ...[...group.views.values()].map((view) => commit - view.applied)),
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
