import { z } from "zod";
import {
  defineEventLog,
  type EventLog,
  type EventLogOptions,
} from "../../src/replay/event-log/index.ts";
import { type Client, type Cluster, inCluster, type Server } from "../cluster.ts";

/** The options of a log of numbers. */
export type NumberOptions = Partial<EventLogOptions<number>>;

/** A log of numbers with the name `events`. */
export function numbers(options: NumberOptions = {}) {
  return defineEventLog<number>("events", { schema: z.number(), ...options });
}

/** Runs a test with one data node, and a client that has opened a log of numbers. */
export function withLog(
  options: NumberOptions,
  test: (log: EventLog<number>, cluster: Cluster, node: Client, server: Server) => Promise<void>,
): Promise<void> {
  return inCluster(async (cluster) => {
    const server = await cluster.dataNode({ founders: 1 });
    const node = await cluster.client();
    await test(await node.open(numbers(options)), cluster, node, server);
  });
}

/** The numbers from `from` up to `to`, which is excluded. */
export function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, at) => from + at);
}

/** Appends numbers, with the keys that a function gives them. */
export function append(log: EventLog<number>, values: number[], key?: (value: number) => string) {
  return log.appendMany(values.map((value) => ({ value, key: key?.(value) })));
}

/** Waits until a group has handled all events. */
export async function untilDone(log: EventLog<unknown, never>, cluster: Cluster, group = "g") {
  while ((await log.consumerGroup(group).status())?.lag !== 0) await cluster.sleep(50);
}
