// The phrases that problems and screens share.
import type { CatchUpProgress } from "@mosaik/groups";
import type { GroupHealth } from "../snapshot/groups.ts";

/** Formats a group's fault tolerance, such as `survives 1 more loss`. */
export function formatMargin({
  canCommit,
  mayLose,
  dependsOnOneHost,
}: Pick<GroupHealth, "canCommit" | "mayLose" | "dependsOnOneHost">): string {
  if (!canCommit) return "writes have stopped";
  if (mayLose <= 0) return "the next loss stops writes";
  if (dependsOnOneHost)
    return `can lose ${countOf(mayLose, "node")}, but not the machine that several nodes run on`;
  return `survives ${mayLose} more ${mayLose === 1 ? "loss" : "losses"}`;
}

const catchUpPhases: Readonly<Record<CatchUpProgress["phase"], string>> = {
  waiting: "waiting for data",
  download: "downloading a snapshot",
  restore: "restoring a snapshot",
  log: "applying the log",
};

/** Returns how much of the current catch-up phase a member has completed, from 0 to 1. */
export function catchUpShare({ done, total }: CatchUpProgress): number {
  return total === 0 ? 0 : Math.min(1, done / total);
}

/** Formats the progress of a member that is catching up: `downloading a snapshot, 45%`. */
export function formatCatchUp(progress: CatchUpProgress): string {
  const text = catchUpPhases[progress.phase];
  return progress.total === 0 ? text : `${text}, ${Math.floor(100 * catchUpShare(progress))}%`;
}

/** The maximum number of names in a list. */
const namesMax = 4;

/** Formats names as `a, b and c`, and many as `a, b, c, d and 5 more`. */
export function listOf(names: readonly string[]): string {
  const isLong = names.length > namesMax + 1;
  const shown = isLong ? names.slice(0, namesMax) : names.slice(0, -1);
  const last = isLong ? `${names.length - namesMax} more` : (names.at(-1) ?? "");
  return shown.length === 0 ? last : `${shown.join(", ")} and ${last}`;
}

/** Formats a number with its noun: `1 node`, `2 nodes`. */
export function countOf(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? "" : "s"}`;
}

/** Formats a number of seconds or minutes: `40 s`, `5 min`. */
export function durationOf(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
}

/** Formats a duration in one unit, such as `350 ms`, `1.4 s` or `3 h`, or a dash if it is unknown. */
export function formatDuration(ms: number | undefined): string {
  if (ms === undefined) return "-";
  const rounded = (count: number): number =>
    count < 10 ? Math.round(count * 10) / 10 : Math.round(count);
  if (ms < 1_000) return `${rounded(ms)} ms`;
  if (ms < 120_000) return `${rounded(ms / 1_000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  if (ms < 172_800_000) return `${Math.round(ms / 3_600_000)} h`;
  return `${Math.round(ms / 86_400_000)} d`;
}

/** Formats a duration in its two largest units. */
export function formatSpan(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min ${seconds % 60} s`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/** How much of a title is kept before its source, so that both fit into the 512 characters of the section. */
const titleLengthMax = 400;

/** Adds the reporting peer to the title of a problem, unless the title names it already. */
export function withSource(title: string, peer: string): string {
  const kept = title.slice(0, titleLengthMax);
  return kept.includes(peer) ? kept : `${kept}, says ${peer}`;
}

/** A title from {@link withSource} without the peer. It still differs from the same title of a trusted node. */
export function withoutSource(title: string, peer: string): string {
  return title.replace(`, says ${peer}`, ", says a peer");
}
