import { defineQueue, type JobRun } from "mosaik";
import { z } from "zod";
import { Reports, Span } from "./reports.ts";

/** A digest covers this much time, in milliseconds. */
export const digestMs = 10_000;
/** Readings may still be on their way for this long after the end of a span. */
const settlingMs = 1_000;

/** A workflow that writes one line about a span of time. The aggregators start it, and the recorders run it. */
export const Digests = defineQueue("demo.digests", { schema: Span, result: z.string() });

/** Sleeps until the span is over, has its report written by a child job, and words the result. */
export async function writeDigest(span: Span, run: JobRun): Promise<string> {
  const leftMs = await run.step("plan", () => Math.max(0, span.to - Date.now()));
  await run.sleep("collect", leftMs + settlingMs);
  const child = await run.startChild("report", Reports, span);
  const { recorder, readings } = await run.waitForChild(child);
  return run.step("summarise", () => `${recorder} has kept ${readings} readings`);
}
