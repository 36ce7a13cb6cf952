// Workers that share the feeds of many venues: see docs/guides/owners.md.
import { defineEventLog, defineMap, type Leadership, type Node } from "mosaik";
import { z } from "zod";

const Trade = z.object({ venue: z.string(), id: z.int(), cents: z.int() });
type Trade = z.infer<typeof Trade>;

export const Trades = defineEventLog("trades", { schema: Trade });
const Positions = defineMap("positions", { schema: z.int() });

/** Returns some trades of a venue from a position on, and waits if there are none yet. */
export type Feed = (venue: string, position: number, signal: AbortSignal) => Promise<Trade[]>;

export function followVenues(node: Node, venues: readonly string[], feed: Feed): void {
  for (const venue of venues) {
    void node.lead(`feed-${venue}`, (lock) => follow(node, venue, feed, lock), { spread: true });
  }
}

async function follow(node: Node, venue: string, feed: Feed, lock: Leadership): Promise<void> {
  const positions = await node.open(Positions);
  let position = (await positions.get(venue)) ?? 0;
  while (!lock.signal.aborted) {
    const trades = await feed(venue, position, lock.signal);
    position += trades.length;
    await node.transaction(
      async (tx) => {
        for (const trade of trades) await tx.open(Trades).append(trade);
        await tx.open(Positions).set(venue, position);
      },
      { lock },
    );
  }
}
