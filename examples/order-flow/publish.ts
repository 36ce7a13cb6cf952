// Moves blocks from the outbox of the state machine into an event log, once and in order.
import { defineCell, defineEventLog, type Node } from "mosaik";
import { z } from "zod";
import { Block, type ChainGroup } from "./chain.ts";

export const Blocks = defineEventLog("blocks", { schema: Block });
/** The hash of the log's last block. Unlike the id of an event, it never expires. */
export const Tip = defineCell("blocks.tip", { schema: z.string() });

/** Empties the outbox. It is safe to call on several members at once, and again after any failure. */
export async function publish(node: Node, chain: ChainGroup): Promise<void> {
  for (;;) {
    const block = (await chain.query("status")).value.unpublished;
    if (block === undefined) return;
    await node.transaction(async (tx) => {
      const tip = (await tx.open(Tip).get()) ?? "";
      if (tip === block.hash) return; // an earlier attempt has appended it
      if (tip !== block.parent)
        throw new Error(`the log ends with "${tip}", but the next block follows "${block.parent}"`);
      await tx.open(Blocks).append(block);
      await tx.open(Tip).set(block.hash);
    });
    await chain.execute("markPublished", block.hash);
  }
}
