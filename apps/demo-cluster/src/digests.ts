import { setTimeout as pause } from "node:timers/promises";
import { defineQueue, type JobRun } from "mosaik";
import { z } from "zod";
import { Reports, Span } from "./reports.ts";

/** A digest covers this much time, in milliseconds. */
export const digestMs = 10_000;
/** Readings may still be on their way for this long after the end of a span. */
const settlingMs = 1_000;
/** How long the second step pretends to work, in milliseconds. The story kills its worker during that time. */
const preparingMs = 1_000;

/** The process that ran a step. */
export const Runner = z.object({ recorder: z.string(), pid: z.number() });

/** A workflow that writes one line about a span of time. The aggregators start it, and the recorders run it. */
export const Digests = defineQueue("demo.digests", {
  schema: Span,
  result: z.object({ text: z.string(), startedBy: Runner, finishedBy: Runner }),
});

/** Sleeps until the span is over, has a child job write its report, and summarises the report. */
export async function writeDigest(recorder: string, span: Span, run: JobRun) {
  const me = { recorder, pid: process.pid };
  const startedBy = await run.step("start", () => me);
  const leftMs = await run.step("prepare", async () => {
    await pause(preparingMs, undefined, { signal: run.signal });
    return Math.max(0, span.to + settlingMs - Date.now());
  });
  await run.sleep("collect", leftMs);
  const child = await run.startChild("report", Reports, span, { priority: 1 });
  const report = await run.waitForChild(child);
  const text = `${report.recorder} has kept ${report.readings} readings`;
  return run.step("summarise", () => ({ text, startedBy, finishedBy: me }));
}
