import { spaceOfMachine } from "@mosaik/store/internal";
import { earliestStart, formatMargin, formatRemedy, formatSpan, hasMargin } from "mosaik/internal";
import type { GroupHealth, NetworkHealth, Problem } from "mosaik/operations";
import { cell, type Line, type Style, widthOf, wrap } from "../output/text.ts";

/** The colours of the verdict. */
export const stateStyles = { healthy: "green", degraded: "yellow", failing: "red" } as const;
const severityStyles = { error: "red", warning: "yellow", notice: "dim" } as const;

/** Formats the verdict on a network in one line, including how long it has had a problem. */
export function verdictLine({ state, summary, problems }: NetworkHealth, now: number): Line {
  const since = earliestStart(problems);
  const lasted = since === undefined ? "" : ` for ${formatSpan(now - since)}`;
  return [
    { text: `● ${state.toUpperCase()}`, style: stateStyles[state] },
    { text: `${lasted}  ${summary}` },
  ];
}

/** The problems of a network, each with its evidence and remedy. */
function problemLines(problems: readonly Problem[], columns: number): Line[] {
  return problems.flatMap((problem) => {
    const { severity, title, evidence, since } = problem;
    const style = severityStyles[severity];
    const time = since === undefined ? "" : `  since ${clockOf(since)}`;
    const width = Math.max(20, columns - 4);
    return [
      [
        { text: "▌ ", style },
        { text: title, style: "bold" },
        { text: time, style: "dim" },
      ],
      ...wrap(evidence, width).map((text): Line => [{ text: `  ${text}` }]),
      ...wrap(`→ ${formatRemedy(problem)}`, width).map(
        (text): Line => [{ text: `  ${text}`, style: "dim" }],
      ),
    ];
  });
}

/**
 * Formats the overview: the verdict, the problems, the roles, and the fault tolerance of each
 * group.
 */
export function overviewLines(health: NetworkHealth, now: number, columns: number): Line[] {
  const { problems, groups, roles, past } = health;
  const names = groups.map(({ name }) => widthOf(name));
  const width = Math.min(32, Math.max(6, ...names));
  return [
    verdictLine(health, now),
    [],
    ...problemLines(problems, columns),
    ...(problems.length === 0 ? [] : [[]]),
    [{ text: `${cell("ROLE", 14)}  NOW/USUAL`, style: "bold" }],
    ...roles.map((one): Line => {
      const isWhole = one.now === one.usual;
      const counts = { text: `${one.now}/${one.usual}` };
      return [
        { text: `${cell(one.role, 14)}  ` },
        isWhole ? counts : { ...counts, style: "yellow" },
      ];
    }),
    ...groupLines(
      "GROUP",
      groups.filter((group) => !isSharedData(group)),
      width,
    ),
    ...groupLines("SHARED DATA", groups.filter(isSharedData), width),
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

function groupLines(title: string, groups: readonly GroupHealth[], width: number): Line[] {
  if (groups.length === 0) return [];
  const head = `${cell(title, width)}  ${cell("LEADER", 16)}  COMMITS/S  FAULT TOLERANCE`;
  return [
    [],
    [{ text: head, style: "bold" }],
    ...groups.map((group): Line => {
      const { name, leaderName = "none", commitsPerSecond: rate } = group;
      const commits = rate === undefined ? "-" : rate.toFixed(rate < 10 ? 1 : 0);
      return [
        { text: `${cell(name, width)}  ${cell(leaderName, 16)}  ${cell(commits, 9, "right")}  ` },
        { text: formatMargin(group), style: marginStyle(group) },
      ];
    }),
  ];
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
