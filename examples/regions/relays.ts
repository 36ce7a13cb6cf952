// A tier of relays, which sends each block to a region twice: see docs/operations/networking.md.
import { defineStream, type Node } from "mosaik";
import { z } from "zod";

const Block = z.object({ number: z.number(), data: z.string() });
export const Blocks = defineStream("blocks", { schema: Block });
export const Relayed = defineStream("relayed-blocks", { schema: Block });

export async function relayBlocks(node: Node) {
  const blocks = node.streams.consume(Blocks);
  const next = () => blocks.receive({ timeoutMs: Number.POSITIVE_INFINITY });
  for (let block = await next(); block; block = await next()) {
    const producer = node.streams.produce(Relayed, { recent: { items: 200 } });
    const lost = new AbortController();
    void blocks.when.unsubscribed().then(() => lost.abort());
    while (block) {
      await producer.send(block);
      block = await blocks.receive({ signal: lost.signal }).catch(() => blocks.tryReceive());
    }
    await producer.close(); // the source is lost, so the readers must switch
  }
}

export async function* readBlocks(node: Node, onMissed: (count: number) => void) {
  let next: number | undefined;
  for await (const block of node.streams.consume(Relayed, { best: 1, start: "first" })) {
    next ??= block.number;
    if (block.number < next) continue; // a repeat after a switch
    if (block.number > next) onMissed(block.number - next);
    next = block.number + 1;
    yield block;
  }
}
