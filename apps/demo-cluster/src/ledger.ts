import type { Participation } from "mosaik";
import { defineMachine, type Group, type GroupKey, lanTimings, type Node } from "mosaik";
import { z } from "zod";
import { add, count, type Ranges } from "./ranges.ts";

/** An entry of the ledger: the number of readings that an aggregator received in one window. */
const Entry = z.object({
  /** The id of the process that wrote it. It changes with each restart. */
  writer: z.string().min(1).max(128),
  number: z.number().int().positive(),
  readings: z.number().int().nonnegative(),
});

/** The replicated state of the ledger. */
export interface LedgerState {
  /** The numbers of each writer that were recorded. */
  readonly recorded: Map<string, Ranges>;
  entries: number;
  readings: number;
  /** Entries that came although their number, or a later one, had been recorded: there may be none. */
  repeated: number;
}

/** A membership of the group that keeps the ledger. */
export type LedgerGroup = Group<typeof Ledger>;

/** The replicated state machine of the aggregators. */
export const Ledger = defineMachine("demo.ledger", {
  commands: { record: Entry },
  initial: (): LedgerState => ({ recorded: new Map(), entries: 0, readings: 0, repeated: 0 }),
  apply: {
    record(state, { writer, number, readings }) {
      const recorded = add(state.recorded.get(writer) ?? [], number);
      if (recorded === undefined) state.repeated++;
      else state.recorded.set(writer, recorded);
      state.readings += readings;
      return ++state.entries;
    },
  },
  query: { state: (state) => state },
});

/** Number of aggregators that must be present to bootstrap the group. */
export const founders = 3;

/** Joins the group. Observers have a copy of the state and no vote. */
export function joinLedger(
  node: Node,
  key: GroupKey,
  participation: Participation,
): Promise<LedgerGroup> {
  return node.groups.join(Ledger, {
    key,
    participation,
    founders,
    timings: lanTimings,
  });
}

/** Acknowledged entries that the state lacks, and entries that it has twice. */
export function discrepancies(
  acknowledged: ReadonlyMap<string, Ranges>,
  { recorded, repeated }: LedgerState,
): string[] {
  const found = [...acknowledged].flatMap(([writer, ranges]) => {
    const lost = count(ranges) - count(ranges, recorded.get(writer) ?? []);
    return lost === 0 ? [] : [`${lost} of ${writer} are lost`];
  });
  return repeated === 0 ? found : [...found, `${repeated} were carried out twice`];
}
