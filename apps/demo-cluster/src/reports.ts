import {
  defineQueue,
  type GroupKey,
  lanTimings,
  type Node,
  type QueueReader,
  type QueueWriter,
} from "mosaik";
import { z } from "zod";
import { founders } from "./ledger.ts";

/** A report: the number of readings that a recorder has kept of a span of time. */
export const Report = z.object({ recorder: z.string(), readings: z.number().int() });
/** See {@link Report}. */
export type Report = z.infer<typeof Report>;

/** The span of time that a report covers, in wall-clock milliseconds. */
export const Span = z.object({ from: z.number(), to: z.number() });
/** See {@link Span}. */
export type Span = z.infer<typeof Span>;

/** Reports to write. The aggregators order them, the recorders write them. */
export const Reports = defineQueue("demo.reports", {
  durability: "fsync",
  schema: Span,
  result: Report,
});

const shared = { founders, timings: lanTimings } as const;

/** Opens the queue to order reports, or as an observer to write them. */
export function openReports(
  { collections }: Node,
  key: GroupKey,
  preference: "normal" | "observer",
): Promise<QueueWriter<Span, Report>> {
  return collections.writer(Reports, { ...shared, key, preference });
}

/** Opens the queue to read it. */
export function readReports(
  { collections }: Node,
  key: GroupKey,
): Promise<QueueReader<Span, Report>> {
  return collections.reader(Reports, { ...shared, key });
}
