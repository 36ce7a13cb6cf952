import { threadId } from "node:worker_threads";
import { MosaikError, PermanentError, RetryLaterError } from "@mosaik/primitives";
import type { JobRun } from "../../../src/jobs/worker/worker-api.ts";

class CardDeclined extends PermanentError {
  override name = "CardDeclined";
}

function spin(): never {
  for (;;);
}

/** What the handler does, by the value of its job. */
const tasks = {
  facts: ({ id, idempotencyKey, attempt, token, scheduledAt }) => ({
    id,
    idempotencyKey,
    attempt,
    token,
    scheduledAt,
    threadId,
  }),
  spinOnce: (run) => {
    if (run.attempt > 1) return threadId;
    run.progress("started");
    return spin();
  },
  cleanUp: (run) => {
    const channel = new BroadcastChannel(run.id);
    run.signal.addEventListener("abort", () => channel.postMessage(run.signal.reason.code));
    run.progress("started");
    return new Promise(() => {});
  },
  count: (run) => {
    for (let done = 1; done <= 1_000; done++) run.progress(done);
    spin();
  },
  log: (run) => {
    for (let line = 1; line <= 20_000; line++) run.log(line);
    run.log("last", { spin: spin.name }, new Error("why"), spin);
    throw new PermanentError("no");
  },
  exit: () => process.exit(3),
  uncaught: () =>
    new Promise(() => {
      setImmediate(() => {
        throw new Error("nobody catches this");
      });
    }),
  unhandled: () => void Promise.reject(new Error("nobody handles this")),
  outOfMemory: () => {
    for (const kept = []; ; ) kept.push(new Array(10_000).fill(0));
  },
  fields: () => {
    const cause = new AggregateError([new MosaikError("NOT_FOUND", "no such page")], "all failed");
    const error = new RangeError("too far", { cause });
    const request = { method: "GET", port: 443, send: spin };
    throw Object.assign(error, {
      name: "HttpError",
      status: 416,
      self: error,
      retry: spin,
      request,
    });
  },
  null: () => Promise.reject(null),
  permanent: () => Promise.reject(new CardDeclined("no funds")),
  later: () => Promise.reject(new RetryLaterError("busy", { at: new Date("2100-01-01") })),
  step: (run) => run.step("one", () => 1),
  transaction: (run) => run.transaction(() => 1),
  badResult: () => new URL("https://example.com"),
  badProgress: (run) => run.progress("x".repeat(300_000)),
} satisfies Record<string, (run: JobRun<string>) => unknown>;

export type Task = keyof typeof tasks;

// biome-ignore lint/style/noDefaultExport: this is how a module gives a worker its handler
export default (task: Task, run: JobRun<string>): unknown => tasks[task](run);
