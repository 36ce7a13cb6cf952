// A tier of relays, which sends each block to a region twice: see docs/guides/regions.md.
import { defineStream, type Node } from "mosaik";
import { z } from "zod";

const Block = z.object({ number: z.number(), data: z.string() });
export const Blocks = defineStream("blocks", { schema: Block });
export const Relayed = defineStream("relayed-blocks", { schema: Block });

export async function relayBlocks(node: Node) {
  const producer = node.streams.produce(Relayed, { recent: { items: 100 } });
  for await (const block of node.streams.consume(Blocks)) await producer.send(block);
}

export async function* readBlocks(node: Node, onMissed: (count: number) => void) {
  let next: number | undefined;
  for await (const block of node.streams.consume(Relayed, { best: 2, prefer: "nearest" })) {
    next ??= block.number;
    if (block.number < next) continue; // the other relay was faster
    if (block.number > next) onMissed(block.number - next);
    next = block.number + 1;
    yield block;
  }
}
