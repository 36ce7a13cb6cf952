import { defineQueue } from "mosaik";
import { z } from "zod";

/** A report: the number of readings that a recorder has kept of a span of time. */
export const Report = z.object({ recorder: z.string(), readings: z.number().int() });
/** See {@link Report}. */
export type Report = z.infer<typeof Report>;

/** The span of time that a report covers, in wall-clock milliseconds. */
export const Span = z.object({ from: z.number(), to: z.number() });
/** See {@link Span}. */
export type Span = z.infer<typeof Span>;

/** Reports to write. The aggregators order them, the recorders write them. */
export const Reports = defineQueue("demo.reports", { schema: Span, result: Report });
