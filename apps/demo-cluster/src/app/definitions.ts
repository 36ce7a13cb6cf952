// What the processes of the demo have in common. Each of them imports these definitions, and none knows another's address.
import { defineEventLog, defineMachine, defineQueue, defineStream, defineView } from "mosaik";
import { z } from "zod";
import { addReadings, createTally, Reading, Tally } from "./tally.ts";

/** The readings of the sensors. The aggregators share them, and the recorder gets all of them. */
export const Readings = defineStream("readings", { schema: Reading });

/** The state machine that the aggregators replicate with Raft. It counts the readings of all sensors. */
export const Ledger = defineMachine("ledger", {
  initial: createTally,
  commands: { add: z.array(Reading).readonly() },
  apply: { add: addReadings },
  query: { tally: (tally) => tally },
});

/** The state of the ledger, which its leader sends to the dashboard. */
export const Summaries = defineStream("summaries", { schema: Tally });

/** The readings of the last hour, stored on the data nodes. */
export const History = defineEventLog("history", { schema: Reading, retain: { forMs: 3_600_000 } });

/** The tally of the stored readings. A reader that starts after an hour does without those that have expired. */
export const Totals = defineView("totals", {
  from: History,
  acceptPartial: true,
  initial: createTally,
  reduce: (tally, reading) => {
    addReadings(tally, [reading]);
    return tally;
  },
});

/** Each job asks for a report on the readings between two times. */
export const Reports = defineQueue("reports", {
  schema: z.object({ since: z.date(), until: z.date() }),
  result: z.object({ worker: z.string(), peakMegabytes: z.number() }),
});
