import { spaceOfMachine } from "@mosaik/store/internal";
import {
  earliestStart,
  formatMargin,
  formatRemedy,
  formatSpan,
  hasMargin,
  isChecking,
} from "mosaik/internal";
import type { GroupHealth, NetworkHealth, Problem } from "mosaik/operations";
import type { Line, Style } from "../output/text.ts";
import { type ScreenColumn, screenTable, type TableRoom } from "./screen-table.ts";

const stateStyles = { healthy: "green", degraded: "yellow", failing: "red" } as const;
const severityStyles = { error: "red", warning: "yellow", notice: "dim" } as const;

/** The word and the colour of a verdict. A healthy network is "checking" while an outage is in its grace period. */
export function stateSpan(health: NetworkHealth): { readonly text: string; readonly style: Style } {
  const { state } = health;
  if (state === "healthy" && isChecking(health)) return { text: "checking", style: "yellow" };
  return { text: state, style: stateStyles[state] };
}

/** Formats the verdict on a network in one line, including how long it has had a problem. */
export function verdictLine(health: NetworkHealth, now: number): Line {
  const { summary, problems } = health;
  const { text, style } = stateSpan(health);
  const since = earliestStart(problems);
  const lasted = since === undefined ? "" : ` for ${formatSpan(now - since)}`;
  return [{ text: `● ${text.toUpperCase()}`, style }, { text: `${lasted}  ${summary}` }];
}

/** The problems of a network, each with its evidence and remedy. */
function problemLines(problems: readonly Problem[]): Line[] {
  return problems.flatMap((problem) => {
    const { severity, title, evidence, since } = problem;
    const style = severityStyles[severity];
    const time = since === undefined ? "" : ` since ${clockOf(since)}`;
    return [
      [
        { text: "▌ ", style },
        { text: title, style: "bold" },
        { text: time, style: "dim" },
      ],
      [{ text: `  ${evidence}` }],
      [{ text: `  → ${formatRemedy(problem)}`, style: "dim" }],
    ];
  });
}

/**
 * Formats the overview: the verdict, the problems, the roles, and the fault tolerance of each
 * group.
 */
export function overviewLines(health: NetworkHealth, now: number, room: TableRoom): Line[] {
  const { problems, groups, roles, past } = health;
  return [
    verdictLine(health, now),
    [],
    ...problemLines(problems),
    ...(problems.length === 0 ? [] : [[]]),
    ...screenTable(roles, roleColumns, room),
    ...groupLines(
      "GROUP",
      groups.filter((group) => !isSharedData(group)),
      room,
    ),
    ...groupLines("SHARED DATA", groups.filter(isSharedData), room),
    ...(past.length === 0 ? [] : [[], [{ text: "LAST HOUR", style: "bold" } as const]]),
    ...past.map(({ title, since, endedAt }): Line => {
      const times = [since, endedAt].flatMap((at) => (at === undefined ? [] : [clockOf(at)]));
      return [{ text: `${times.join("–")}  `, style: "dim" }, { text: title }];
    }),
  ];
}

/** The verdict does not count the groups of the data nodes as groups, so they have a table of their own. */
function isSharedData({ name }: GroupHealth): boolean {
  return spaceOfMachine(name) !== undefined;
}

const roleColumns: readonly ScreenColumn<NetworkHealth["roles"][number]>[] = [
  { title: "ROLE", of: ({ role }) => role, isName: true },
  {
    title: "NOW/USUAL",
    of: ({ now, usual }) => `${now}/${usual}`,
    style: ({ now, usual }) => (now === usual ? undefined : "yellow"),
  },
];

function groupLines(title: string, groups: readonly GroupHealth[], room: TableRoom): Line[] {
  if (groups.length === 0) return [];
  const columns: readonly ScreenColumn<GroupHealth>[] = [
    { title, of: ({ name }) => name, isName: true },
    { title: "LEADER", of: ({ leaderName = "none" }) => leaderName, isName: true, importance: 2 },
    {
      title: "COMMITS/S",
      of: ({ commitsPerSecond: rate }) => rate?.toFixed(rate < 10 ? 1 : 0) ?? "",
      align: "right",
      importance: 1,
    },
    { title: "FAULT TOLERANCE", of: formatMargin, style: marginStyle, holds: "prose" },
  ];
  return [[], ...screenTable(groups, columns, room)];
}

/** Returns the colour for a group's fault tolerance. */
export function marginStyle(group: Pick<GroupHealth, "canCommit" | "mayLose">): Style {
  if (!group.canCommit) return "red";
  return hasMargin(group) ? "green" : "yellow";
}

/** Formats a time as the local time of day, such as `12:00:04`. */
export function clockOf(at: Date | number): string {
  return new Date(at).toTimeString().slice(0, 8);
}
