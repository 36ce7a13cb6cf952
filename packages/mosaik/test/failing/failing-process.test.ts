// A process whose handlers throw does no more harm than a dead one, whatever its kind of work.
import { createHash } from "node:crypto";
import { workerCircuit } from "@mosaik/primitives/internal";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { functionsDefaults } from "../../../functions/src/config.ts";
import { lowerLimits } from "../../../store/test/lower-limits.ts";
import {
  defineEventLog,
  defineFunction,
  defineQueue,
  defineStream,
  type StreamDefinition,
  silentLogger,
} from "../../src/index.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

const handlerMs = 50;

/**
 * Inputs per second. A worker handles nearly 20, so `busy` almost fills three workers, and `full` fills all four.
 * The long waits have a `light` supply, because each input costs real time.
 */
const rates = { light: 4, busy: 50, full: 80 };

const Input = z.object({ key: z.string(), isBad: z.boolean() });
type Input = z.infer<typeof Input>;

interface KindOfWork {
  readonly kind: string;
  /** Starts the handler of a process, with default options. */
  work(node: TestNode, handle: (input: Input) => Promise<void>): unknown;
  /** Returns the function that submits an input. */
  connect(node: TestNode): Promise<(input: Input) => Promise<unknown>>;
}

const Queue = defineQueue("orders", { schema: Input });
const Log = defineEventLog("orders", { schema: Input });
const Call = defineFunction("orders", { input: Input, output: z.void() });

const connectToQueue: KindOfWork["connect"] = async (node) => {
  const queue = await node.open(Queue);
  return (input) => queue.add(input);
};

function streamWork(kind: string, stream: StreamDefinition<Input>): KindOfWork {
  return {
    kind,
    work: (node, handle) => node.streams.work(stream, "shipping", handle),
    connect: async (node) => {
      const producer = node.streams.produce(stream);
      return (input) => producer.send(input);
    },
  };
}

const kinds: readonly KindOfWork[] = [
  {
    kind: "jobs",
    work: async (node, handle) => (await node.open(Queue)).work(handle),
    connect: connectToQueue,
  },
  {
    kind: "workflows",
    work: async (node, handle) =>
      (await node.open(Queue)).work((input, run) => run.step("ship", () => handle(input)), {
        steps: ["ship"],
      }),
    connect: connectToQueue,
  },
  {
    kind: "logs",
    work: async (node, handle) => (await node.open(Log)).work("shipping", handle),
    connect: async (node) => {
      const log = await node.open(Log);
      return (input) => log.append(input, { key: input.key });
    },
  },
  streamWork("streams", defineStream("orders", { schema: Input })),
  streamWork(
    "streams with keys",
    defineStream("orders", { schema: Input, partitionBy: ({ key }) => key }),
  ),
  {
    kind: "functions",
    work: (node, handle) => node.functions.serve(Call, handle),
    connect: async (node) => (input) => node.functions.call(Call, input),
  },
];

interface WorkerProcess {
  readonly node: TestNode;
  /** While this is true, the handler throws at once. */
  isBroken: boolean;
  /** How often the handler has succeeded. */
  done: number;
}

const twentyKeys = (number: number): Input => ({ key: `key-${number % 20}`, isBad: false });

/** A bad input holds up its key, so here each input has its own key. The hash is a coin that falls alike in each run. */
const halfBad = (number: number): Input => ({
  key: `key-${number}`,
  isBad: createHash("sha256").update(String(number)).digest().readUInt8() < 128,
});

/** Starts four processes that work, and one that supplies them. */
async function start(work: KindOfWork) {
  const cluster = await createTestCluster({ dataNodes: 1, latencyMs: [1, 1], log: silentLogger });
  const addProcess = async (): Promise<WorkerProcess> => {
    const process = { node: await cluster.addNode(), isBroken: false, done: 0 };
    await work.work(process.node, async ({ isBad }) => {
      if (process.isBroken) throw Object.assign(new Error("no database"), { code: "ECONNREFUSED" });
      await process.node.sleep(handlerMs);
      if (isBad) throw new Error("a bad input");
      process.done++;
    });
    return process;
  };
  const first = await addProcess();
  const processes = [first, await addProcess(), await addProcess(), await addProcess()];
  const submit = await work.connect(await cluster.addNode());
  await cluster.advance(3_000);
  let submitted = 0;
  return {
    cluster,
    first,
    processes,
    /** Supplies new work for a while, and returns how much got done. The count of each process begins again. */
    async supply(forMs: number, perSecond: number, inputOf = twentyKeys): Promise<number> {
      for (const process of processes) process.done = 0;
      for (let elapsedMs = 0; elapsedMs < forMs; elapsedMs += 1_000 / perSecond) {
        submit(inputOf(submitted++)).catch(() => {}); // a call rejects with its handler's error
        await cluster.advance(1_000 / perSecond);
      }
      return processes.reduce((sum, { done }) => sum + done, 0);
    },
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

const reportsOf = ({ node }: WorkerProcess): string[] =>
  node.status.value.problems
    .filter(({ name }) => name === "handler.failing")
    .map(({ message }) => message);

describe.each(kinds)("$kind", { tags: "slow" }, (work) => {
  // Workflows and logs have the circuit of jobs. On every change, two tests show that they use it, and jobs run all four.
  const tags = work.kind === "workflows" || work.kind === "logs" ? ["nightly"] : [];

  test("beside a process that always throws, 0.9 of the work gets done that would if it were killed", async () => {
    const doneIf = async (fault: "killed" | "broken"): Promise<number> => {
      await using scene = await start(work);
      if (fault === "killed") scene.cluster.crash(scene.first.node);
      else scene.first.isBroken = true;
      // The others have noticed a crash by then, so the comparison is with three undisturbed workers.
      await scene.cluster.advance(15_000);
      return await scene.supply(10_000, rates.busy);
    };
    const ifKilled = await doneIf("killed");
    expect(ifKilled).toBeGreaterThan(400);
    expect(await doneIf("broken")).toBeGreaterThanOrEqual(0.9 * ifKilled);
  });

  test("a process that always throws is named within a minute, and has its share 35 s after it is mended", async () => {
    await using scene = await start(work);
    const { first, processes } = scene;
    first.isBroken = true;
    await scene.supply(2_000, rates.busy);
    await scene.supply(58_000, rates.light);
    const report = expect.stringMatching(/orders.*Error \(ECONNREFUSED\)$/);
    expect(processes.map(reportsOf)).toEqual([[report], [], [], []]);

    // A trial has just failed by then, so nearly the longest wait is ahead.
    await scene.supply(5_000, rates.light);
    first.isBroken = false;
    await scene.supply(33_000, rates.light);
    const done = await scene.supply(2_000, rates.full);
    expect(first.done / done).toBeGreaterThan(0.18);
    expect(reportsOf(first)).toEqual([]);
  });

  test("after all have thrown for a minute, all have work within 5 s of the first success", {
    tags,
  }, async () => {
    await using scene = await start(work);
    const newKeys = (number: number): Input => ({ key: `key-${number}`, isBad: false });
    for (const process of scene.processes) process.isBroken = true;
    await scene.supply(2_000, rates.busy, newKeys);
    await scene.supply(63_000, rates.light, newKeys);
    expect(scene.processes.flatMap(reportsOf)).toHaveLength(4);

    for (const process of scene.processes) process.isBroken = false;
    expect(await scene.supply(4_000, rates.light, newKeys)).toBeGreaterThan(0);
    await scene.supply(1_000, rates.full, newKeys);
    expect(Math.min(...scene.processes.map(({ done }) => done))).toBeGreaterThan(5);
  });

  test("if half of the inputs fail everywhere, 0.8 of the work gets done that would if circuits never opened", {
    tags,
  }, async () => {
    const measure = async (): Promise<number> => {
      await using scene = await start(work);
      return await scene.supply(10_000, rates.full, halfBad);
    };
    const withCircuits = await measure();
    const never = 1_000_000;
    lowerLimits(workerCircuit, { failures: never });
    lowerLimits(functionsDefaults.circuit, { failures: never });
    const withoutCircuits = await measure();
    expect(withoutCircuits).toBeGreaterThan(100);
    expect(withCircuits).toBeGreaterThanOrEqual(0.8 * withoutCircuits);
  });
});
