import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { isMosaikError, RetryLaterError, silentLogger } from "@mosaik/primitives";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { defineQueue, type JobWorker, type QueueOptions } from "../../../src/jobs/index.ts";
import { dataNode } from "../../../src/server/data-node/service.ts";
import { keyspaceClient } from "../../../src/services.ts";
import type { Task } from "./handler.ts";

const handler = new URL("./handler.ts", import.meta.url);

async function start(options?: Partial<QueueOptions<Task, unknown>>) {
  const node = await composeNode({
    network: "threads",
    log: silentLogger,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: {
      discovery: discovery(),
      groups: groups(),
      dataNode: dataNode({ founders: "this-node", storage: memoryStorage() }),
      ...keyspaceClient(),
    },
  });
  onTestFinished(() => node.close({ timeoutMs: 0 }));
  const retry = { attempts: 2, backoffMs: 600_000 };
  const queue = await node.open(
    defineQueue("jobs", { schema: z.custom<Task>(), retry, ...options }),
  );
  return {
    node,
    queue,
    /** Runs a job, and returns the id of its thread. */
    threadOfJob: async () => Object(await queue.waitFor(await queue.add("facts"))).threadId,
    untilProgress: (id: string, progress: unknown) =>
      expect.poll(async () => (await queue.get(id))?.progress).toBe(progress),
    problems: () => node.status.value.problems.filter(({ name }) => name === "thread.failed"),
  };
}

async function nextFailure(worker: JobWorker) {
  for await (const event of worker.events())
    if (event.kind === "failed" || event.kind === "postponed") return event;
  throw new Error("the worker has closed");
}

/** The address of a module that does not exist yet. */
function temporaryModule(): URL {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-threads-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return pathToFileURL(join(folder, "handler.mjs"));
}

function liveThreads(): number {
  return Object(process.report.getReport()).workers.length;
}

test("a module runs its jobs in a thread that is reused, and that ends with the worker", async () => {
  const { queue, threadOfJob } = await start();
  const worker = queue.workInThreads(handler);
  const threadId = await threadOfJob();
  const job = await queue.add("facts", { id: "second" });
  const idempotencyKey = expect.stringMatching(/^[\da-f]{32}$/);
  const facts = { id: "second", idempotencyKey, attempt: 1, token: expect.any(Number), threadId };
  expect(await queue.waitFor(job)).toEqual(facts);
  expect(liveThreads()).toBe(1);
  await worker.close();
  expect(liveThreads()).toBe(0);
});

test("a buffer is still a buffer in the thread and on its way back, and a URL is refused", async () => {
  const { node } = await start();
  const queue = await node.open(
    defineQueue("values", { schema: z.unknown(), retry: { attempts: 1 } }),
  );
  queue.workInThreads(
    new URL(
      "data:text/javascript,export default (bytes) => ({ copy: bytes, text: String(bytes) })",
    ),
  );
  const copy = Buffer.from("hello");
  expect(await queue.waitFor(await queue.add(copy))).toStrictEqual({ copy, text: "hello" });
  await expect(queue.waitFor(await queue.add(handler))).rejects.toThrow("a string for a URL");
});

test("a timeout ends a handler that never yields, and a new thread takes the next job", async () => {
  const { queue, threadOfJob } = await start();
  const worker = queue.workInThreads(handler);
  const first = await threadOfJob();
  const failure = nextFailure(worker);
  await queue.add("spinOnce", { timeoutMs: 100 });
  expect((await failure).error).toMatchObject({ code: "TIMEOUT" });
  expect(await threadOfJob()).not.toBe(first);
  expect([worker.stuck, liveThreads()]).toEqual([0, 1]);
});

test("a cancelled handler can clean up before its thread is terminated", async () => {
  const { queue, threadOfJob, untilProgress } = await start();
  queue.workInThreads(handler);
  const first = await threadOfJob();
  const { id } = await queue.add("cleanUp");
  const channel = new BroadcastChannel(id);
  onTestFinished(() => channel.close());
  const aborted = once(channel, "message");
  await untilProgress(id, "started");
  await queue.cancel(id);
  expect((await aborted)[0].data).toBe("JOB_CANCELLED");
  expect(await threadOfJob()).not.toBe(first);
});

test("a lost lease ends the handler, and its job runs again in a new thread", async () => {
  const { queue, threadOfJob, untilProgress } = await start();
  const worker = queue.workInThreads(handler, { leaseMs: 1_000 });
  const first = await threadOfJob();
  const { id } = await queue.add("spinOnce");
  await untilProgress(id, "started");
  // The main thread stands still for longer than the lease.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500);
  expect(await queue.waitFor(id)).not.toBe(first);
  expect([worker.stuck, liveThreads()]).toEqual([0, 1]);
});

test("a blocked handler reports its latest progress, and closing ends it at no cost to its job", async () => {
  const { queue, untilProgress } = await start();
  const worker = queue.workInThreads(handler);
  const { id } = await queue.add("count");
  await untilProgress(id, 1_000);
  await worker.close({ timeoutMs: 0 });
  await expect.poll(() => [worker.running, liveThreads()]).toEqual([0, 0]);
  await expect
    .poll(() => queue.get(id))
    .toMatchObject({ state: "waiting", failures: 0, losses: 0 });
});

test("the crash of a thread is an interruption", async () => {
  const { queue } = await start({ interrupted: "fail" });
  queue.workInThreads(handler);
  const job = await queue.add("exit");
  await expect(queue.waitFor(job)).rejects.toThrow("has exited with code 3");
  await expect(queue.add("facts", { id: job.id, replace: true })).rejects.toThrow("interrupted");
});

test("a limit on the heap is refused in Bun, which would ignore it", async (context) => {
  const { queue } = await start();
  Reflect.set(globalThis, "Bun", {});
  context.onTestFinished(() => void Reflect.deleteProperty(globalThis, "Bun"));
  expect(() => queue.workInThreads(handler, { maxHeapBytes: 2 ** 26 })).toThrow("cannot enforce");
});

test("each kind of crash costs its own job one attempt, and no other job anything", async () => {
  const { queue, threadOfJob, untilProgress } = await start();
  const worker = queue.workInThreads(handler, { concurrency: 2, maxHeapBytes: 64 * 2 ** 20 });
  const neighbour = await queue.add("cleanUp");
  await untilProgress(neighbour.id, "started");
  for (const [task, text] of [
    ["exit", "has exited with code 3"],
    ["uncaught", "nobody catches this"],
    ["unhandled", "nobody handles this"],
    ["outOfMemory", "out of memory"],
    ["badProgress", "progress"],
  ] as const) {
    const failure = nextFailure(worker);
    const { id } = await queue.add(task);
    const error = { message: expect.stringContaining(text) };
    expect(await failure).toMatchObject({ id, attempt: 1, error, retryInMs: expect.any(Number) });
  }
  await threadOfJob();
  expect(await queue.get(neighbour.id)).toMatchObject({ state: "running", attempt: 1 });
});

test.each([
  ["completed", "without", undefined, "UNREADABLE_VALUE"],
  ["failed", "with", z.unknown(), "JOB_FAILED"],
] as const)(
  "a job whose result cannot leave its thread has %s %s a result schema",
  async (state, _, result, code) => {
    const { queue } = await start({ result });
    queue.workInThreads(handler);
    const { id } = await queue.add("badResult");
    await expect(queue.waitFor(id)).rejects.toMatchObject({ code });
    expect(await queue.get(id)).toMatchObject({ state, attempt: 1 });
  },
);

test("what a handler throws arrives whole, and has the same effect as on the main thread", async () => {
  const { queue } = await start();
  const worker = queue.workInThreads(handler);
  const failureOf = async (task: Task) =>
    (await Promise.all([nextFailure(worker), queue.add(task)]))[0];

  const error = Object((await failureOf("fields")).error);
  expect(error).toBeInstanceOf(RangeError);
  expect(error).toMatchObject({ name: "HttpError", message: "too far", status: 416 });
  // It stays an object although it cannot be cloned, so that a log omits its text.
  expect(error.request).toEqual({ method: "GET", port: 443 });
  expect(error.stack).toContain("handler.ts");
  expect(error.stack).not.toContain("data:");
  expect(isMosaikError(error.cause.errors[0], "NOT_FOUND")).toBe(true);
  expect((await failureOf("null")).error).toBe(null);

  expect((await failureOf("permanent")).retryInMs).toBe(undefined);
  const later = await failureOf("later");
  expect(later.error).toBeInstanceOf(RetryLaterError);
  expect(later.error).toMatchObject({ at: new Date("2100-01-01"), delayMs: undefined });
  expect(later.retryInMs).toBeGreaterThan(600_000);

  for (const task of ["step", "transaction"] as const)
    expect(String((await failureOf(task)).error)).toMatch(/in a worker thread.*child job/);
});

test.each([
  ["is missing", undefined, "Cannot find module"],
  ["has no default function", "export default 1;", "must be a function"],
  ["throws", 'throw new Error("no database");', "no database"],
])("a module that %s gets no jobs until it is fixed", async (_what, source, text) => {
  const { queue, problems } = await start({ retry: { attempts: 1 } });
  const module = temporaryModule();
  if (source !== undefined) writeFileSync(module, source);
  const job = await queue.add("facts");
  queue.workInThreads(module, { concurrency: 2 });
  await expect.poll(problems).toMatchObject([{ message: expect.stringContaining(text) }]);
  writeFileSync(module, "export default (_, run) => run.attempt;");
  expect(await queue.waitFor(job)).toBe(1);
  await expect.poll(problems).toEqual([]);
});

test("a module that vanishes under a running worker costs the backlog nothing", async () => {
  const { queue, problems } = await start({ retry: { attempts: 1 } });
  const module = temporaryModule();
  writeFileSync(module, 'export default (task) => task === "exit" && process.exit();');
  queue.workInThreads(module);
  await queue.waitFor(await queue.add("facts"));
  rmSync(module);
  await queue.addMany([{ value: "exit" }, { value: "facts" }, { value: "facts" }]);
  await expect.poll(problems).toHaveLength(1);
  await expect.poll(() => queue.counts()).toMatchObject({ failed: 1, waiting: 2 });
});

test("the time that a module takes to load does not count against the timeout of a job", async () => {
  const { queue } = await start({ retry: { attempts: 1 }, timeoutMs: 1_000 });
  const module = temporaryModule();
  writeFileSync(
    module,
    "await new Promise((go) => setTimeout(go, 1_500)); export default () => 7;",
  );
  queue.workInThreads(module);
  expect(await queue.waitFor(await queue.add("facts"))).toBe(7);
});

test("the last lines of a thread are stored, however many it has logged before it threw", async () => {
  const { queue } = await start();
  queue.workInThreads(handler);
  const job = await queue.add("log");
  await expect(queue.waitFor(job)).rejects.toThrow("PermanentError: no");
  const texts = (await queue.logs(job.id)).lines.map(({ text }) => text);
  expect(texts.slice(-3)).toEqual([
    "19999",
    "20000",
    expect.stringMatching(/^last {"spin":"spin"} Error: why\n +at /),
  ]);
});
