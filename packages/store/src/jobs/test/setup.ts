import { type LogFacts, type Logger, silentLogger } from "@mosaik/primitives";
import { z } from "zod";
import { type Cluster, inCluster } from "../../../test/cluster.ts";
import { defineQueue, type JobWorker, type Queue, type QueueOptions } from "../index.ts";

/** The options of a queue of numbers. */
export type NumberOptions = Partial<QueueOptions<number, unknown>>;

/** A queue of numbers with the name `jobs`. */
export function numbers(options: NumberOptions = {}) {
  return defineQueue<number>("jobs", { schema: z.number(), ...options });
}

/** Runs a test with one data node, and a client that has opened a queue of numbers. */
export function withQueue(
  options: NumberOptions,
  test: (queue: Queue<number>, cluster: Cluster) => Promise<void>,
): Promise<void> {
  return inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    await test(await (await cluster.client()).open(numbers(options)), cluster);
  });
}

/** A handler that never returns. */
export function hang(): Promise<never> {
  return new Promise(() => {});
}

/** Waits for the data nodes to register a number of workers. */
export async function untilWorkers(queue: Queue<number>, cluster: Cluster, count: number) {
  while ((await queue.status()).workers !== count) await cluster.sleep(20);
}

/** Resolves with the reason for which a worker next declines a job. */
export async function nextDecline(worker: JobWorker): Promise<string> {
  for await (const event of worker.events())
    if (event.kind === "declined") return event.reason.message;
  throw new Error("the worker has closed without declining a job");
}

/** A logger that keeps its warnings and errors. */
export function recordingLogger(): { log: Logger; lines: [string, LogFacts | undefined][] } {
  const lines: [string, LogFacts | undefined][] = [];
  const record = (message: string, facts?: LogFacts): void => void lines.push([message, facts]);
  const log: Logger = { ...silentLogger, warn: record, error: record, child: () => log };
  return { log, lines };
}

/** All items of an asynchronous iterable. */
export async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}
