import { defineView, type View } from "mosaik";
import { Summaries } from "./contract.ts";

/** Totals of one aggregator's summaries. */
export interface Total {
  readonly windows: number;
  readonly readings: number;
}

/** The number of readings in all summaries of each aggregator, with one entry per peer. */
export const Totals = defineView("demo.totals", {
  from: Summaries,
  key: (_, { producer }) => producer,
  initial: (): Total => ({ windows: 0, readings: 0 }),
  reduce: ({ windows, readings }, summary): Total => ({
    windows: windows + 1,
    readings: readings + summary.readings,
  }),
});

/** The state of a view, for comparison: equal if version and entries are equal. */
export interface TotalsState {
  /** How many items of each producer are in it. */
  readonly version: string;
  readonly size: number;
  readonly hash: string;
}

/** The state of a view. */
export function stateOf(view: View<Total>): TotalsState {
  const offsets = [...view.version]
    .filter(([, { sequence }]) => sequence > 0)
    .map(([peer, { incarnation, sequence }]) => `${peer.slice(0, 8)} ${incarnation} ${sequence}`);
  return { version: offsets.sort().join(", "), size: view.size, hash: view.hash() };
}
