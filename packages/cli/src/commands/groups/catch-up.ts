import type { CatchUpProgress } from "@mosaik/groups";
import { catchUpShare, formatCatchUp } from "mosaik/internal";
import type { Column } from "../../output/printer.ts";

/** The width of the progress bar, in characters. */
const barWidth = 20;

/** A row of a member that may be catching up. */
export type CatchingUp = {
  readonly catchUp?: CatchUpProgress;
};

/** A column with a progress bar, or no column if no member is catching up. */
export function catchUpColumns<Row extends CatchingUp>(rows: readonly Row[]): Column<Row>[] {
  if (rows.every(({ catchUp }) => catchUp === undefined)) return [];
  const of = ({ catchUp }: Row): string => (catchUp === undefined ? "" : progressBar(catchUp));
  return [{ title: "CATCHING UP", of, holds: "prose", style: () => "yellow" }];
}

function progressBar(progress: CatchUpProgress): string {
  const filled = "█".repeat(Math.floor(catchUpShare(progress) * barWidth));
  return `${filled.padEnd(barWidth, "░")} ${formatCatchUp(progress)}`;
}
