// A handler means the same in a stream, a log and a queue.
import { describe, expect, test } from "vitest";
import { z } from "zod";
import {
  defineEventLog,
  defineQueue,
  defineStream,
  PermanentError,
  RetryLaterError,
  silentLogger,
} from "../../src/index.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

/** What the runs of all kinds have in common. */
interface Run {
  readonly attempt: number;
  readonly signal: AbortSignal;
}

type Handler = (value: string, run: Run) => unknown;

interface Outcomes {
  readonly completed: number;
  readonly deadLetters: readonly unknown[];
}

interface Work {
  readonly worker: { close(): Promise<void> };
  submit(value: string): Promise<unknown>;
  outcomes(): Promise<Outcomes>;
}

/** Starts a worker with default options. All values have the same key, so they are handled in order. */
type StartWork = (node: TestNode, handler: Handler) => Promise<Work>;

const schema = z.string();
const Stream = defineStream("orders", { schema, partitionBy: () => "key" });
const Log = defineEventLog("orders", { schema });
const Queue = defineQueue("orders", { schema });

function streamWork(method: "work" | "workBatches"): StartWork {
  return async ({ streams }, handler) => {
    const deadLetters: string[] = [];
    const options = { onDeadLetter: (value: string) => void deadLetters.push(value) };
    const handleBatch = (values: string[], run: Run) =>
      Promise.all(values.map((value) => handler(value, run)));
    const worker =
      method === "work"
        ? streams.work(Stream, "shipping", handler, options)
        : streams.workBatches(Stream, "shipping", handleBatch, options);
    const producer = streams.produce(Stream, { requiredGroups: ["shipping"] });
    return {
      worker,
      submit: (value) => producer.send(value, { until: "queued" }),
      outcomes: async () => ({ completed: worker.totals.completed, deadLetters }),
    };
  };
}

async function valuesOf(letters: AsyncIterable<{ readonly value?: unknown }>): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of letters) values.push(value);
  return values;
}

const logWork: StartWork = async (node, handler) => {
  const log = await node.open(Log);
  const group = log.consumerGroup("shipping");
  return {
    worker: log.work("shipping", handler),
    submit: (value) => log.append(value, { key: "key" }),
    outcomes: async () => {
      const { nextOffset } = await log.status();
      const { lag } = (await group.status()) ?? { lag: nextOffset };
      const deadLetters = await valuesOf(group.deadLetters());
      return { completed: nextOffset - lag - deadLetters.length, deadLetters };
    },
  };
};

const queueWork: StartWork = async (node, handler) => {
  const queue = await node.open(Queue);
  return {
    worker: queue.work(handler),
    submit: (value) => queue.add(value, { key: "key" }),
    outcomes: async () => ({
      completed: (await queue.counts()).completed,
      deadLetters: await valuesOf(queue.jobs({ state: "failed" })),
    }),
  };
};

/** Only a stream aborts the signal of a handler that has thrown, which withdraws the sends that it has left behind. */
const kinds = [
  { kind: "work() of a stream", startWork: streamWork("work"), abortsOnThrow: true },
  { kind: "workBatches() of a stream", startWork: streamWork("workBatches"), abortsOnThrow: true },
  { kind: "work() of a log", startWork: logWork, abortsOnThrow: false },
  { kind: "work() of a queue", startWork: queueWork, abortsOnThrow: false },
];

/** What the handler does in its first call. Every later call returns at once. */
type FirstCall = (node: TestNode, signal: AbortSignal) => unknown;

/** Submits the value "first", and waits until the handler has been called with it. */
async function start(startWork: StartWork, firstCall: FirstCall) {
  const cluster = await createTestCluster({ dataNodes: 1, latencyMs: [1, 1], log: silentLogger });
  const node = await cluster.addNode();
  const calls: (Run & { readonly value: string; readonly atMs: number })[] = [];
  const begun = Promise.withResolvers<AbortSignal>();
  const work = await startWork(node, (value, { attempt, signal }) => {
    calls.push({ value, attempt, signal, atMs: node.now() });
    begun.resolve(signal);
    return calls.length === 1 ? firstCall(node, signal) : undefined;
  });
  await work.submit("first");
  return {
    ...work,
    cluster,
    calls,
    signal: await cluster.advanceUntil(begun.promise),
    attempts: () => calls.map(({ value, attempt }) => `${value} ${attempt}`),
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

function throwing(createError: (node: TestNode) => Error): FirstCall {
  return (node) => {
    throw createError(node);
  };
}

const waitMs = 3_000;
const postponements = [
  { option: "delayMs", optionsOf: () => ({ delayMs: waitMs }) },
  { option: "at", optionsOf: (node: TestNode) => ({ at: new Date(node.now() + waitMs) }) },
];

describe.each(kinds)("in $kind", ({ startWork, abortsOnThrow }) => {
  test("a handler that returns completes its value", async () => {
    await using scene = await start(startWork, () => {});
    await scene.submit("second");
    await scene.cluster.advance(2_000);
    expect(scene.attempts()).toEqual(["first 1", "second 1"]);
    expect(await scene.outcomes()).toEqual({ completed: 2, deadLetters: [] });
  });

  test("an ordinary error costs an attempt, and later values of the key wait for the retry", async () => {
    await using scene = await start(
      startWork,
      throwing(() => new Error("no database")),
    );
    await scene.submit("second");
    await scene.cluster.advance(2_000);
    expect(scene.attempts()).toEqual(["first 1", "first 2", "second 1"]);
    expect(await scene.outcomes()).toEqual({ completed: 2, deadLetters: [] });
  });

  test("a PermanentError makes a dead letter at once, and the key goes on", async () => {
    await using scene = await start(
      startWork,
      throwing(() => new PermanentError("a bad order")),
    );
    await scene.submit("second");
    await scene.cluster.advance(2_000);
    expect(scene.attempts()).toEqual(["first 1", "second 1"]);
    expect(await scene.outcomes()).toEqual({ completed: 1, deadLetters: ["first"] });
  });

  test.each(postponements)(
    "a RetryLaterError with $option makes the key wait until then, and costs no attempt",
    async ({ optionsOf }) => {
      const postpone = throwing((node) => new RetryLaterError("too many", optionsOf(node)));
      await using scene = await start(startWork, postpone);
      await scene.submit("second");
      await scene.cluster.advance(waitMs + 1_000);
      expect(scene.attempts()).toEqual(["first 1", "first 1", "second 1"]);
      const [thrownAtMs = 0, resumedAtMs = 0] = scene.calls.map(({ atMs }) => atMs);
      expect(resumedAtMs - thrownAtMs).toBeGreaterThanOrEqual(waitMs);
      expect(resumedAtMs - thrownAtMs).toBeLessThan(waitMs + 200);
      expect(await scene.outcomes()).toEqual({ completed: 2, deadLetters: [] });
    },
  );

  test("a retry gets a fresh signal", async () => {
    await using scene = await start(
      startWork,
      throwing(() => new Error("no database")),
    );
    await scene.cluster.advance(2_000);
    expect(scene.calls.map(({ signal }) => signal.aborted)).toEqual([abortsOnThrow, false]);
    expect(scene.calls[1]?.signal).not.toBe(scene.signal);
  });

  test("close() lets a running handler finish, and does not abort its signal", {
    tags: "slow",
  }, async () => {
    await using scene = await start(startWork, (node, signal) => node.sleep(24_000, signal));
    await scene.cluster.advanceUntil(scene.worker.close());
    expect(scene.signal.aborted).toBe(false);
    expect(await scene.outcomes()).toEqual({ completed: 1, deadLetters: [] });
  });

  test("close() aborts the signal after 25 seconds, and the value stays unfinished", async () => {
    await using scene = await start(startWork, (node, signal) => node.sleep(60_000, signal));
    const closing = scene.worker.close();
    await scene.cluster.advance(24_900);
    expect(scene.signal.aborted).toBe(false);
    await scene.cluster.advance(200);
    expect(scene.signal.reason).toMatchObject({ code: "CLOSED" });
    await scene.cluster.advanceUntil(closing);
    expect(await scene.outcomes()).toEqual({ completed: 0, deadLetters: [] });
  });
});
