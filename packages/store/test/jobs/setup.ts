import { type LogFacts, type Logger, silentLogger } from "@mosaik/primitives";
import { z } from "zod";
import { readPage } from "../../src/engine/common-operations.ts";
import { call } from "../../src/engine/operation.ts";
import { prefixRange } from "../../src/engine/table.ts";
import {
  defineQueue,
  type JobWorker,
  type Queue,
  type QueueOptions,
} from "../../src/jobs/index.ts";
import { queueKeys } from "../../src/jobs/queue/operations/records/queue-keys.ts";
import { type Client, type Cluster, inCluster } from "../cluster.ts";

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

/** The number of entries of a queue, without its history and the names of its workers, which are meant to stay. */
export async function entriesOf({ data }: Client, name: string): Promise<number | undefined> {
  const queue = (await data.list()).find((collection) => collection.name === name);
  if (queue === undefined) return undefined;
  let { entries } = queue;
  for (const prefix of [queueKeys.sample, queueKeys.profile, queueKeys.formerWorkers])
    entries -= (
      await data.client.run(
        call({ ...queue, space: queue.space ?? "default" }, readPage, prefixRange(prefix)),
      )
    ).entries.length;
  return entries;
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
