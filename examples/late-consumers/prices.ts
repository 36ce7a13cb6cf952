// A feed that gives late consumers the latest price of each symbol: see docs/guides/views.md.
import { defineStream, defineView, type Node, type View } from "mosaik";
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

const Board = defineView("board", {
  from: Quotes,
  acceptPartial: true,
  key: (quote) => quote.symbol,
  initial: () => 0,
  reduce: (_, quote) => quote.price,
});

export async function openBoard(node: Node): Promise<View<number>> {
  const board = node.views.fold(Board, { producers: "all" });
  await board.when.ready();
  return board; // board.get("EURUSD") follows the feed from now on
}
