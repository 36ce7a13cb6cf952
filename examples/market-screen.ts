// screen.mts — npm install mosaik
import { createNode, defineStream } from "mosaik";

const Quotes = defineStream<{ symbol: string; price: number }>("quotes");
const [symbol, ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "market", seeds });

if (symbol === undefined) {
  const market = node.streams.produce(Quotes, { egress: { bytesPerSecond: 1_000_000 } });
  setInterval(() => {
    for (const each of ["EURUSD", "GBPUSD"]) market.trySend({ symbol: each, price: Math.random() });
  }, 1);
  console.log(`now run: node screen.mts EURUSD ${node.invite()}`);
} else {
  // The producer sends only this symbol, and skips to the latest price if the screen falls behind.
  const screen = node.streams.consume(Quotes, { filter: { symbol }, lag: "latest" });
  let shown = 0;
  for await (const quote of screen) {
    console.log(`${quote.symbol} ${quote.price.toFixed(3)}`);
    if (++shown === 3) break;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  console.log(`skipped ${screen.stats.gaps > 0 ? "some" : "no"} prices`);
  await node.close();
}
