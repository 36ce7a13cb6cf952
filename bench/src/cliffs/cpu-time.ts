// These loads run on real nodes, and are judged by their CPU time.
import assert from "node:assert/strict";
import { defineStream, type Node } from "mosaik";
import { z } from "zod";
import type { Answers } from "../processes/calls.ts";
import type { Figures } from "../run-cases.ts";
import type { Calls } from "./calls.ts";
import { Invoices, inLanes, Jobs, ownCpuUs, range } from "./loads.ts";

/** A transaction asks for missing keys, after other keys of that map have changed since its first read. */
export async function missingKeys(node: Node): Promise<Figures> {
  const reads = 200;
  const invoices = await node.open(Invoices);
  await invoices.set("first", 0);
  const measure = (changes: number) =>
    node.transaction(async (tx) => {
      await tx.open(Invoices).get("first");
      // This write is outside the transaction, and stands for other clients.
      await invoices.setMany(range(changes).map((at) => [`order-${10_000 + at}`, at] as const));
      const beforeUs = ownCpuUs();
      for (const at of range(reads)) assert(!(await tx.open(Invoices).has(`order-${50_000 + at}`)));
      return (ownCpuUs() - beforeUs) / reads;
    });
  for (const changes of [0, 0, 0, 500]) await measure(changes); // a warm-up
  const quietMapCpuUs = await measure(0);
  return { allCpuUs: await measure(5_000), quietMapCpuUs };
}

/** Starts a worker whose workflows take a step and then sleep, again and again. */
export async function openLoops(node: Node): Promise<Answers<Calls>["loop"]> {
  const concurrency = 4;
  const jobs = await node.open(Jobs);
  let [steps, passes] = [0, 0];
  jobs.work(
    async (iterations, run) => {
      for (let at = 0; at < iterations; at++) {
        await run.step(`page:${at}`, () => {
          steps++;
          return "x".repeat(200);
        });
        await run.sleep(`pause:${at}`, 10);
        passes++;
      }
    },
    { concurrency },
  );
  return async ({ workflows, iterations }) => {
    [steps, passes] = [0, 0];
    await inLanes(workflows, concurrency, async () => jobs.waitFor(await jobs.add(iterations)));
    assert.equal(steps, workflows * iterations);
    return passes;
  };
}

/** Opens a stream of orders with bigints, bytes and a date, and a stream of the same orders as text. */
export function openStreams(source: Node, sink: Node): Answers<Calls>["stream"] {
  const [rich, plain] = [openOrders(source, sink, true), openOrders(source, sink, false)];
  return async () => ({ rich: await rich(8_000), plain: await plain(16_000) });
}

function openOrders(source: Node, sink: Node, isRich: boolean) {
  const [Bytes, Big, Time] = isRich
    ? [z.instanceof(Uint8Array), z.bigint(), z.date()]
    : [z.string(), z.string(), z.number()];
  const schema = z.object({
    nonce: z.number(),
    hash: Bytes,
    from: Bytes,
    data: Bytes,
    value: Big,
    gas: Big,
    fee: Big,
    at: Time,
  });
  const Orders = defineStream(`orders-${isRich}`, { schema });
  const bytes = (length: number) => (isRich ? new Uint8Array(length).fill(7) : "07".repeat(length));
  const big = isRich ? BigInt : String;
  const order = {
    hash: bytes(32),
    from: bytes(20),
    data: bytes(100),
    value: big(1e18),
    gas: big(21_000),
    fee: big(3e10),
    at: isRich ? new Date(1.8e12) : 1.8e12,
  };
  const [producer, consumer] = [source.streams.produce(Orders), sink.streams.consume(Orders)];
  return async (count: number): Promise<number> => {
    const beforeUs = ownCpuUs();
    const sending = inLanes(count, 1, (nonce) => producer.send({ nonce, ...order }));
    for (let nonce = 0; nonce < count; nonce++) {
      const item = await consumer.receive();
      assert.equal(item?.nonce, nonce);
      if (nonce === count - 1) assert.deepEqual(item, { nonce, ...order });
    }
    await sending;
    return (ownCpuUs() - beforeUs) / count;
  };
}
