import { setTimeout as sleep } from "node:timers/promises";
import { defineMap, defineStream, isMosaikError, type Node } from "mosaik";
import { z } from "zod";
import type { Player } from "./workload.ts";

const Stock = defineMap("pulse", { schema: z.number().min(0) });
const Ticks = defineStream("ticks", { schema: z.number() });

/** The time between two writes, and between two items, in milliseconds. */
const pauseMs = 50;

/** Writes and streams so often that short pauses show. It also keeps asking for a write that the data nodes refuse. */
export async function pulse({ node, process, closing, now, report }: Player): Promise<void> {
  const ticks = node.streams.produce(Ticks);
  const receive = async (): Promise<void> => {
    for await (const producer of node.streams.consume(Ticks, { own: false }))
      report({ kind: "pulse", of: "items", process, producer, at: now() });
  };
  const write = async (): Promise<void> => {
    await (await node.open(Stock)).set(`${process}`, now());
    report({ kind: "pulse", of: "writes", process, at: now() });
  };
  const every = async (ms: number, step: () => unknown): Promise<void> => {
    for (; !closing.aborted; await sleep(ms)) {
      try {
        await step();
      } catch (error) {
        if (!isMosaikError(error) || !(error.retryable || error.code === "UNKNOWN_OUTCOME"))
          throw error;
      }
    }
  };
  await Promise.all([
    receive(),
    every(pauseMs, () => ticks.trySend(process)),
    every(pauseMs, write),
    every(5 * pauseMs, () => takeSoldOutItem(node)),
  ]);
}

/** Makes a write that passes through the log and then fails on every data node, and returns the message of its error. */
export async function takeSoldOutItem(node: Node): Promise<string> {
  try {
    await (await node.open(Stock)).increment("sold out", -1);
  } catch (error) {
    if (isMosaikError(error, "REJECTED")) return error.message;
    throw error;
  }
  throw new Error("a counter has fallen below its minimum");
}
