import { digest } from "@mosaik/primitives";
import type { LogView } from "mosaik";
import { defineView } from "mosaik";
import { SummaryLog } from "./archive.ts";

/** Totals of one aggregator's summaries. */
export interface Total {
  readonly windows: number;
  readonly readings: number;
}

/** The number of readings in all summaries of each aggregator, with one entry per peer and their sum in `all`. */
export const Totals = defineView("demo.totals", {
  from: SummaryLog,
  // The log has a retention, so a node that joins late needs the checkpoint of the others.
  version: 1,
  // The id of a recorded event begins with its producer.
  flatMap: ({ readings }, { id }) =>
    ["all", ...(id?.split(":", 1) ?? [])].map((row) => ({ row, readings })),
  key: ({ row }) => row,
  initial: (): Total => ({ windows: 0, readings: 0 }),
  reduce: ({ windows, readings }, part): Total => ({
    windows: windows + 1,
    readings: readings + part.readings,
  }),
});

/** The state of a view, for comparing it with other views at the same offset. */
export interface TotalsState {
  readonly nextOffset: number;
  readonly size: number;
  readonly hash: string;
}

/** The state of a view. */
export function stateOf(view: LogView<Total>): TotalsState {
  const hash = digest("demo.totals", JSON.stringify([...view.entries()])).slice(0, 16);
  return { nextOffset: view.nextOffset, size: view.size, hash };
}
