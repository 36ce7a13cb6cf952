import { setTimeout as pause } from "node:timers/promises";
import { defineEventLog, defineMap, type EventRun } from "mosaik";
import { z } from "zod";
import { Summary } from "./contract.ts";

/** How long the summaries and the counts of their handling are kept. */
const keptMs = 3_600_000;

/** Archiving a summary takes this long, so that a recorder which is killed has usually begun one. */
const archivingMs = 500;

/** The summaries of all aggregators in one order. Every recorder records their stream into it. */
export const SummaryLog = defineEventLog("demo.summaries", {
  schema: Summary,
  retain: { forMs: keptMs },
});

/** How often each summary was archived, by its offset. */
export const Archived = defineMap("demo.archived", { key: z.number(), schema: z.number() });

/** The handler of the recorders' consumer group. Its write is committed together with the acknowledgement. */
export async function archive(_summary: Summary, run: EventRun): Promise<void> {
  await pause(archivingMs, undefined, { signal: run.signal });
  await run.acknowledge((tx) => tx.open(Archived).increment(run.offset, 1, { ttlMs: keptMs }));
}
