import { formatBytes } from "@mosaik/primitives/internal";
import { countOf, formatMargin, weakestOf } from "mosaik/internal";
import type { NetworkHealth } from "mosaik/operations";
import { type Column, formatDuration, layOut } from "../output/printer.ts";
import type { StreamRow } from "../output/stream-row.ts";
import type { Line, TextSpan } from "../output/text.ts";
import { marginStyle, overviewLines, stateStyles } from "./overview.ts";
import { type TopGroupRow, type TopPeerRow, type TopRows, type TopState, tabsOf } from "./state.ts";

/** A tab that a program adds to the dashboard, with its own content and keys. */
export interface DashboardPage {
  /** The name in the tab bar. */
  readonly name: string;
  /** The help for its keys, which is shown in the last line. */
  readonly keys: string;
  /** Returns the content. Lines beyond `height` are cut off. */
  lines(health: NetworkHealth, height: number): readonly Line[];
  /** Handles a key while the tab is shown. Returns false to leave the key to the dashboard. */
  press(key: string): boolean;
}

/** A column that rows can be sorted by. */
interface Sorted<Row> extends Column<Row> {
  readonly by: (row: Row) => string | number;
}

function countColumn<Row>(title: string, by: (row: Row) => number): Sorted<Row> {
  return { title, of: (row) => String(by(row)), by, align: "right" };
}

const peerColumns: readonly Sorted<TopPeerRow>[] = [
  { title: "PEER", of: ({ name }) => name, by: ({ name }) => name, style: () => "cyan" },
  {
    title: "TAGS",
    of: ({ tags, isInspectable }) => (isInspectable ? tags.join(" ") : "inspection failed"),
    by: ({ tags }) => tags.join(" "),
  },
  countColumn("LINKS", ({ connections }) => connections),
  countColumn("RELAYED", ({ relayed }) => relayed),
  {
    title: "RTT",
    of: ({ rttMs }) => formatDuration(rttMs),
    by: ({ rttMs }) => rttMs ?? 0,
    align: "right",
  },
  {
    title: "SENT/S",
    of: ({ sentPerSecond }) => formatBytes(sentPerSecond),
    by: ({ sentPerSecond }) => sentPerSecond,
    align: "right",
  },
  {
    title: "RECEIVED/S",
    of: ({ receivedPerSecond }) => formatBytes(receivedPerSecond),
    by: ({ receivedPerSecond }) => receivedPerSecond,
    align: "right",
  },
  {
    title: "UP",
    of: ({ uptimeMs }) => formatDuration(uptimeMs),
    by: ({ uptimeMs }) => uptimeMs ?? 0,
    align: "right",
  },
];

const streamColumns: readonly Sorted<StreamRow>[] = [
  { title: "STREAM", of: ({ name }) => name, by: ({ name }) => name, style: () => "cyan" },
  countColumn("PRODUCERS", ({ producers }) => producers),
  countColumn("CONSUMERS", ({ consumers }) => consumers),
  countColumn("ITEMS/S", ({ itemsPerSecond }) => itemsPerSecond),
  {
    title: "DROPPED",
    of: ({ dropped }) => String(dropped),
    by: ({ dropped }) => dropped,
    align: "right",
    style: ({ dropped }) => (dropped > 0 ? "yellow" : undefined),
  },
  countColumn("WAITING", ({ waitingItems }) => waitingItems),
];

const groupColumns: readonly Sorted<TopGroupRow>[] = [
  { title: "GROUP", of: ({ name }) => name, by: ({ name }) => name, style: () => "cyan" },
  {
    title: "FAULT TOLERANCE",
    of: formatMargin,
    by: ({ mayLose }) => mayLose,
    style: marginStyle,
  },
  {
    title: "LEADER",
    of: ({ leaderName }) => leaderName ?? "-",
    by: ({ leaderName }) => leaderName ?? "",
  },
  {
    title: "COMMITS/S",
    of: ({ commitsPerSecond: rate }) => (rate === undefined ? "-" : String(Math.round(rate))),
    by: ({ commitsPerSecond }) => commitsPerSecond ?? -1,
    align: "right",
  },
  countColumn("TERM", ({ term }) => term),
  countColumn("VOTERS", ({ voters }) => voters),
  countColumn("COMMITTED", ({ committed }) => committed),
  countColumn("BEHIND", ({ lag }) => lag),
];

/** Renders the dashboard to the lines of the screen. */
export function renderTop(
  network: string,
  rows: TopRows | undefined,
  state: TopState,
  size: { readonly columns: number; readonly rows: number },
  page?: DashboardPage,
): Line[] {
  const title = header(network, rows, state, page);
  if (rows === undefined) return [...title, [{ text: "loading…", style: "dim" }]];
  if (state.tab === "page" && page !== undefined) {
    const height = Math.max(1, size.rows - title.length - 1);
    const content = page.lines(rows.health, height);
    const filled = Array.from({ length: height }, (_, at) => content[at] ?? []);
    return [...title, ...filled, [{ text: page.keys, style: "dim" }]];
  }
  const isOverview = state.tab === "overview";
  const room = Math.max(1, size.rows - title.length - 2);
  const table = isOverview
    ? overviewLines(rows.health, Date.now(), size.columns)
    : tableOf(rows, state, size.columns);
  const [head = [], ...body] = table;
  const scroll = Math.min(state.scroll, Math.max(0, body.length - room));
  const shown = body.slice(scroll, scroll + room);
  const filler: Line[] = Array.from({ length: room - shown.length }, () => []);
  const nothing: Line[] = [[{ text: emptiness(state), style: "dim" }]];
  const lines = shown.length === 0 ? [...nothing, ...filler.slice(1)] : [...shown, ...filler];
  return [...title, head, ...lines, footer(state)];
}

function header(
  network: string,
  rows: TopRows | undefined,
  view: TopState,
  page: DashboardPage | undefined,
): Line[] {
  const facts: TextSpan[] = [{ text: "mosaik top ", style: "bold" }, { text: network }];
  if (rows !== undefined) {
    const { state, problems, groups, roles } = rows.health;
    const weakest = weakestOf(groups);
    const nodes = roles.reduce((sum, { now }) => sum + now, 0);
    const style = stateStyles[state];
    facts.push({ text: `  ${countOf(nodes, "node")}  `, style: "dim" }, { text: state, style });
    if (problems.length > 0) facts.push({ text: `: ${problems[0]?.title}`, style });
    if (weakest !== undefined)
      facts.push({ text: `  ${formatMargin(weakest)}`, style: marginStyle(weakest) });
  }
  const names = tabsOf(view).map((tab, at): TextSpan => {
    const text = ` ${at} ${tab === "page" ? page?.name : tab} `;
    return tab === view.tab ? { text, style: "selected" } : { text };
  });
  return [facts, names, []];
}

function tableOf(rows: TopRows, state: TopState, columns: number): Line[] {
  if (state.tab === "peers") return sorted(rows.peers, peerColumns, state, columns);
  if (state.tab === "streams") return sorted(rows.streams, streamColumns, state, columns);
  return sorted(rows.groups, groupColumns, state, columns);
}

function sorted<Row>(
  rows: readonly Row[],
  columns: readonly Sorted<Row>[],
  { sort, descending, filter }: TopState,
  width: number,
): Line[] {
  const at = sort % columns.length;
  const by = columns[at]?.by ?? (() => 0);
  const wanted = filter.toLowerCase();
  const found = rows.filter((row) =>
    columns.some(({ of, full }) =>
      `${of(row)} ${full?.(row) ?? ""}`.toLowerCase().includes(wanted),
    ),
  );
  const sign = descending ? -1 : 1;
  found.sort((left, right) => (by(left) < by(right) ? -sign : by(left) > by(right) ? sign : 0));
  const marked = columns.map((column, index) =>
    index === at ? { ...column, title: `${column.title}${descending ? "v" : "^"}` } : column,
  );
  return layOut(found, marked, width);
}

function emptiness({ tab, filter }: TopState): string {
  return filter === "" ? `no ${tab} yet` : `no ${tab} with '${filter}'`;
}

function footer(state: TopState): Line {
  const { isFiltering, filter } = state;
  if (isFiltering)
    return [
      { text: `/${filter}`, style: "bold" },
      { text: "  enter: keep  esc: drop", style: "dim" },
    ];
  const kept = filter === "" ? "" : `  filter: ${filter}`;
  return [
    {
      text: `tab 0-${tabsOf(state).length - 1}: view  s r: sort  /: filter  up down: scroll  q: quit${kept}`,
      style: "dim",
    },
  ];
}
