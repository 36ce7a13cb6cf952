import { formatBytes } from "@mosaik/primitives/internal";
import { countOf, formatDuration, formatMargin, isChecking, weakestOf } from "mosaik/internal";
import type { NetworkHealth } from "mosaik/operations";
import type { StreamRow } from "../output/stream-row.ts";
import type { Line, TextSpan } from "../output/text.ts";
import { wrapLine } from "../output/wrap.ts";
import { marginStyle, overviewLines, stateSpan } from "./overview.ts";
import { type ScreenColumn, screenTable, type TableRoom } from "./screen-table.ts";
import { type TopGroupRow, type TopPeerRow, type TopRows, type TopState, tabsOf } from "./state.ts";

/** A tab that a program adds to the dashboard, with its own content and keys. */
export interface DashboardPage {
  /** The name in the tab bar. */
  readonly name: string;
  /** The help for its keys, which is shown in the last line. */
  readonly keys: string;
  /** Returns the content. What exceeds `height` or `columns` is cut off, so long lines need `wrapLine`. */
  lines(health: NetworkHealth, height: number, columns: number): readonly Line[];
  /** Handles a key while the tab is shown. Returns false to leave the key to the dashboard. */
  press(key: string): boolean;
}

/** A column that rows can be sorted by. */
interface Sorted<Row> extends ScreenColumn<Row> {
  readonly by: (row: Row) => string | number;
}

function countColumn<Row>(
  title: string,
  by: (row: Row) => number,
  importance: 1 | 2 | 3,
): Sorted<Row> {
  return { title, importance, of: (row) => String(by(row)), by, align: "right" };
}

const peerColumns: readonly Sorted<TopPeerRow>[] = [
  {
    title: "PEER",
    isName: true,
    of: ({ name }) => name,
    by: ({ name }) => name,
    style: () => "cyan",
  },
  {
    title: "TAGS",
    holds: "prose",
    importance: 2,
    of: ({ tags, isInspectable }) => (isInspectable ? tags.join(" ") : "inspection failed"),
    by: ({ tags }) => tags.join(" "),
  },
  countColumn("LINKS", ({ connections }) => connections, 2),
  countColumn("RELAYED", ({ relayed }) => relayed, 1),
  {
    title: "RTT",
    importance: 3,
    of: ({ rttMs }) => formatDuration(rttMs),
    by: ({ rttMs }) => rttMs ?? 0,
    align: "right",
  },
  {
    title: "SENT/S",
    importance: 3,
    of: ({ sentPerSecond }) => formatBytes(sentPerSecond),
    by: ({ sentPerSecond }) => sentPerSecond,
    align: "right",
  },
  {
    title: "RECEIVED/S",
    importance: 3,
    of: ({ receivedPerSecond }) => formatBytes(receivedPerSecond),
    by: ({ receivedPerSecond }) => receivedPerSecond,
    align: "right",
  },
  {
    title: "UP",
    importance: 2,
    of: ({ uptimeMs }) => formatDuration(uptimeMs),
    by: ({ uptimeMs }) => uptimeMs ?? 0,
    align: "right",
  },
];

const streamColumns: readonly Sorted<StreamRow>[] = [
  {
    title: "STREAM",
    isName: true,
    of: ({ name }) => name,
    by: ({ name }) => name,
    style: () => "cyan",
  },
  countColumn("PRODUCERS", ({ producers }) => producers, 2),
  countColumn("CONSUMERS", ({ consumers }) => consumers, 2),
  {
    title: "ITEMS/S",
    of: ({ itemsPerSecond }) => String(itemsPerSecond),
    by: ({ itemsPerSecond }) => itemsPerSecond,
    align: "right",
  },
  {
    title: "DROPPED",
    importance: 3,
    of: ({ dropped }) => String(dropped),
    by: ({ dropped }) => dropped,
    align: "right",
    style: ({ dropped }) => (dropped > 0 ? "yellow" : undefined),
  },
  countColumn("WAITING", ({ waitingItems }) => waitingItems, 3),
];

const groupColumns: readonly Sorted<TopGroupRow>[] = [
  {
    title: "GROUP",
    isName: true,
    of: ({ name }) => name,
    by: ({ name }) => name,
    style: () => "cyan",
  },
  {
    title: "FAULT TOLERANCE",
    holds: "prose",
    of: formatMargin,
    by: ({ mayLose }) => mayLose,
    style: marginStyle,
  },
  {
    title: "LEADER",
    isName: true,
    importance: 3,
    of: ({ leaderName }) => leaderName ?? "-",
    by: ({ leaderName }) => leaderName ?? "",
  },
  {
    title: "COMMITS/S",
    importance: 2,
    of: ({ commitsPerSecond: rate }) => (rate === undefined ? "-" : String(Math.round(rate))),
    by: ({ commitsPerSecond }) => commitsPerSecond ?? -1,
    align: "right",
  },
  countColumn("TERM", ({ term }) => term, 1),
  countColumn("VOTERS", ({ voters }) => voters, 2),
  countColumn("COMMITTED", ({ committed }) => committed, 1),
  countColumn("BEHIND", ({ lag }) => lag, 2),
];

/** Renders the dashboard to the lines of the screen. */
export function renderTop(
  network: string,
  rows: TopRows | undefined,
  state: TopState,
  size: { readonly columns: number; readonly rows: number },
  page?: DashboardPage,
): Line[] {
  const lines = screenLines(network, rows, state, size, page);
  if (rows === undefined || !isChecking(rows.health)) return lines;
  // What looks fine may rest on the last report of a node that has died.
  return lines.map((line) =>
    line.map((span) => (span.style === "green" ? { text: span.text } : span)),
  );
}

function screenLines(
  network: string,
  rows: TopRows | undefined,
  state: TopState,
  size: { readonly columns: number; readonly rows: number },
  page: DashboardPage | undefined,
): Line[] {
  const wrapped = (lines: readonly Line[]): Line[] =>
    lines.flatMap((line) => wrapLine(line, size.columns));
  const [facts = [], ...tabBar] = header(network, rows, state, page);
  // The header leaves most of a small screen to the content. The overview has the whole problem.
  const title = [...wrapped([facts]).slice(0, Math.ceil(size.rows / 4)), ...tabBar];
  if (rows === undefined) return [...title, [{ text: "loading…", style: "dim" }]];
  if (state.tab === "page" && page !== undefined) {
    const height = Math.max(1, size.rows - title.length - 1);
    const content = page.lines(rows.health, height, size.columns);
    const filled = Array.from({ length: height }, (_, at) => content[at] ?? []);
    return [...title, ...filled, [{ text: page.keys, style: "dim" }]];
  }
  const isOverview = state.tab === "overview";
  const room = Math.max(1, size.rows - title.length - 2);
  const names = [rows.peers, rows.streams, rows.groups].flat().map(({ name }) => name);
  const tableRoom = { columns: size.columns, names };
  const table = isOverview
    ? overviewLines(rows.health, Date.now(), tableRoom)
    : tableOf(rows, state, tableRoom);
  const [head = [], ...body] = wrapped(table);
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
    const { problems, groups, roles } = rows.health;
    const weakest = weakestOf(groups);
    const nodes = roles.reduce((sum, { now }) => sum + now, 0);
    const { text, style } = stateSpan(rows.health);
    facts.push({ text: `  ${countOf(nodes, "node")}  `, style: "dim" }, { text, style });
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

function tableOf(rows: TopRows, state: TopState, room: TableRoom): Line[] {
  if (state.tab === "peers") return sorted(rows.peers, peerColumns, state, room);
  if (state.tab === "streams") return sorted(rows.streams, streamColumns, state, room);
  return sorted(rows.groups, groupColumns, state, room);
}

function sorted<Row>(
  rows: readonly Row[],
  columns: readonly Sorted<Row>[],
  { sort, descending, filter }: TopState,
  room: TableRoom,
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
  const marked = columns.map((column, index) => {
    if (index !== at) return column;
    // The column that sorts the rows is never left out.
    const { importance: _, ...essential } = column;
    return { ...essential, title: `${column.title}${descending ? "v" : "^"}` };
  });
  return screenTable(found, marked, room);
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
