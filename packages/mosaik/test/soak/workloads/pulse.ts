import { setTimeout as sleep } from "node:timers/promises";
import {
  defineMachine,
  defineMap,
  defineStream,
  isMosaikError,
  type Node,
  parseGroupKey,
} from "mosaik";
import { z } from "zod";
import type { Player } from "./workload.ts";

const Stock = defineMap("pulse", { schema: z.number().min(0) });
const Ticks = defineStream("ticks", { schema: z.number() });
const Counter = defineMachine("counter", {
  initial: () => ({ count: 0 }),
  commands: { add: z.number() },
  apply: { add: (state, amount) => (state.count += amount) },
});

/** The time between two writes, and between two items, in milliseconds. */
const pauseMs = 50;

/** Writes so often that short pauses show. It also keeps asking for a write that the data nodes refuse. */
export async function pulse({ node, process, closing, now, report }: Player): Promise<void> {
  const open = () => node.open(Stock);
  let stock: Awaited<ReturnType<typeof open>> | undefined;
  const write = async (): Promise<void> => {
    stock ??= await open();
    await stock.set(`${process}`, now());
    report({ kind: "pulse", of: "writes", process, at: now() });
  };
  await Promise.all([
    every(pauseMs, closing, write),
    every(5 * pauseMs, closing, () => takeSoldOutItem(node)),
  ]);
}

/** Lets a data node stream to the others, and count with them in a state machine, as an application in its process would. */
export async function pulseOfDataNode(
  { node, process, closing, now, report }: Omit<Player, "dice" | "tag">,
  { secret, founders }: { readonly secret: string; readonly founders: number },
): Promise<void> {
  const ticks = node.streams.produce(Ticks);
  const receive = async (): Promise<void> => {
    for await (const producer of node.streams.consume(Ticks, { own: false }))
      report({ kind: "pulse", of: "items", process, producer, at: now() });
  };
  const keepCounting = async (): Promise<void> => {
    const key = parseGroupKey(`mosaik-key:${secret}`);
    const counter = await node.groups.join(Counter, { key, founders });
    await every(founders * pauseMs, closing, async () => {
      const count = await counter.execute("add", 1);
      report({ kind: "pulse", of: "commands", process, count, at: now() });
    });
  };
  await Promise.all([
    receive(),
    every(pauseMs, closing, () => ticks.trySend(process)),
    keepCounting(),
  ]);
}

async function every(ms: number, until: AbortSignal, step: () => unknown): Promise<void> {
  for (; !until.aborted; await sleep(ms)) {
    try {
      await step();
    } catch (error) {
      if (!isMosaikError(error) || !(error.retryable || error.code === "UNKNOWN_OUTCOME"))
        throw error;
    }
  }
}

/** Makes a write that passes through the log and then fails on every data node, whose releases may word the error differently. */
async function takeSoldOutItem(node: Node): Promise<void> {
  try {
    await (await node.open(Stock)).increment("sold out", -1);
  } catch (error) {
    if (isMosaikError(error, "REJECTED")) return;
    throw error;
  }
  throw new Error("a counter has fallen below its minimum");
}
