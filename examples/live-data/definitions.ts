import { defineMap, defineQueue } from "mosaik";
import { z } from "zod";

const hourMs = 3_600_000;

export const AnswerId = z.uuid();

// An answer fails if it has not ended ten minutes after its question. For longer work, such as a build, raise
// `totalTimeoutMs`, and `chunkTtlMs` by as much.
export const Answers = defineQueue("answers", {
  schema: z.object({ question: z.string().min(1).max(2_000) }),
  retry: { attempts: 3 },
  totalTimeoutMs: 600_000,
  retain: { forMs: hourMs, jobs: 100_000 },
  retainFailed: { forMs: hourMs },
});

export const Chunks = defineMap("chunks", {
  key: z.tuple([z.string(), z.number(), z.number()]), // answer, run, index
  schema: z.string(),
});

// An id is free again once its job is gone, and the next job must not inherit the chunks.
export const answerKey = (job: { id: string; addedAt: Date }) =>
  `${job.id}@${job.addedAt.getTime()}`;

// Chunks outlive their job, so nobody reads an answer whose beginning has expired.
export const chunkTtlMs = 2 * hourMs;
