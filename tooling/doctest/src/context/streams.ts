import { type Consumer, defineStream, type Node, type StreamDefinition } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Orders = defineStream("orders", {
  schema: z.object({ id: z.number(), customer: z.string() }),
  partitionBy: (order) => order.customer,
});
const order = { id: 1, customer: "ann" };

/** A consumer that has received one item and is closed, so that a loop over it ends. */
export async function finishedConsumer<Item>(
  node: Node,
  stream: StreamDefinition<Item>,
  item: Item,
): Promise<Consumer<Item>> {
  const consumer = node.streams.consume(stream);
  const producer = node.streams.produce(stream);
  await producer.send(item);
  await producer.close();
  await consumer.close();
  return consumer;
}

export const context = {
  Orders: () => Orders,
  order: () => order,
  ship: () => async (_order: { id: number }) => {},
  // Before `producer`, because a node has one producer for each stream at a time.
  consumer: (node) => finishedConsumer(node, Orders, order),
  producer: (node) => {
    node.streams.consume(Orders);
    return node.streams.produce(Orders);
  },
} satisfies Context;
