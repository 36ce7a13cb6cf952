// exchange.mts — npm install mosaik zod
import { createNode, defineMachine, lanTimings, stretchGroupKey } from "mosaik";
import { z } from "zod";

const Order = z.object({ side: z.enum(["buy", "sell"]), amount: z.number(), price: z.number() });
type Order = z.infer<typeof Order>;

// Every member applies the same orders in the same order, so all books are equal.
const OrderBook = defineMachine("order-book", {
  command: Order,
  create: () => {
    let waiting: Order[] = [];
    return {
      apply: (order) => {
        const sign = order.side === "buy" ? 1 : -1;
        const trades: { amount: number; price: number }[] = [];
        let left = order.amount;
        const matching = waiting
          .filter(({ side, price }) => side !== order.side && sign * (order.price - price) >= 0)
          .sort((a, b) => sign * (a.price - b.price)); // the best price first
        for (const offer of matching) {
          const amount = Math.min(left, offer.amount);
          if (amount > 0) trades.push({ amount, price: offer.price });
          offer.amount -= amount;
          left -= amount;
        }
        waiting = [...waiting, { ...order, amount: left }].filter(({ amount }) => amount > 0);
        return trades;
      },
      query: (_: "waiting") => waiting,
      snapshot: () => [new TextEncoder().encode(JSON.stringify(waiting))],
      restore: (chunk) => {
        waiting = JSON.parse(new TextDecoder().decode(chunk));
      },
    };
  },
});

const [side, amount, price, ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "exchange", seeds });
const book = await node.groups.join({
  key: stretchGroupKey("a passphrase of your own", node.name),
  machine: OrderBook,
  preference: side === undefined ? "normal" : "observer",
  timings: lanTimings,
});
await book.when.online();

if (side === undefined) {
  console.log(`now run: node exchange.mts sell 5 100 ${node.invite()}`);
} else {
  const order = Order.parse({ side, amount: Number(amount), price: Number(price) });
  const trades = await book.execute(order);
  for (const trade of trades) console.log(`traded ${trade.amount} at ${trade.price}`);
  const { value: waiting } = await book.query("waiting", { consistency: "strong" });
  console.log(`${waiting.length} orders wait`);
  await node.close();
}
