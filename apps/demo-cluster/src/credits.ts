import { defineCell, defineMap, type Node } from "mosaik";
import { z } from "zod";

/** The balance of each aggregator and of their common pool. Credits only move, so the balances add up to zero. */
const Balances = defineMap("demo.balances", { schema: z.number().int() });
/** How many transfers there have been. */
const Transfers = defineCell("demo.transfers", { schema: z.number().int() });

/** Moves a credit from the pool to an aggregator. All aggregators do so at once, so their transactions conflict. */
export function takeCredit(node: Node, name: string): Promise<void> {
  return node.transaction(async (tx) => {
    const balances = tx.open(Balances);
    const [pool = 0, own = 0] = await Promise.all([balances.get("pool"), balances.get(name)]);
    await balances.set("pool", pool - 1);
    await balances.set(name, own + 1);
    await tx.open(Transfers).incrementAtCommit();
  });
}

/** The books at one moment. If no transaction was lost, halved or repeated, `taken` equals both other numbers. */
export interface Books {
  readonly transfers: number;
  /** The credits that the pool has given away. */
  readonly given: number;
  /** The credits that the aggregators have. */
  readonly taken: number;
}

/** Reads the books in one transaction. */
export function readBooks(node: Node): Promise<Books> {
  return node.transaction(async (tx) => {
    let [given, taken] = [0, 0];
    for await (const [name, balance] of tx.open(Balances).entries()) {
      if (name === "pool") given -= balance;
      else taken += balance;
    }
    return { transfers: (await tx.open(Transfers).get()) ?? 0, given, taken };
  });
}
