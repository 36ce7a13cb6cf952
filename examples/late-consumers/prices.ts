// A feed that gives late consumers the latest price of each symbol: see docs/guides/store.md.
import { defineStream, type Node } from "mosaik";
import { z } from "zod";

const Quote = z.object({ symbol: z.string(), price: z.number() });
export type Quote = z.infer<typeof Quote>;
export const Quotes = defineStream("quotes", { schema: Quote });

export function startFeed(node: Node) {
  const latest = new Map<string, Quote>();
  const producer = node.streams.produce(Quotes, {
    initialState: () => latest.values(),
    recent: { items: 10_000 },
  });
  return async function publish(quotes: readonly Quote[]): Promise<void> {
    for (const quote of quotes) latest.set(quote.symbol, Quote.parse(quote));
    await producer.sendMany(quotes);
  };
}

export async function showPrices(node: Node, board: Map<string, number>): Promise<void> {
  for await (const { symbol, price } of node.streams.consume(Quotes, { start: "initial-state" }))
    board.set(symbol, price);
}
