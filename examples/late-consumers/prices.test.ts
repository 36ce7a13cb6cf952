/** @module-tag slow */
import { createTestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { openBoard, Quotes, startFeed } from "./prices.ts";

test("a board that starts in the middle of a list gets every price", async () => {
  await using cluster = await createTestCluster({ seed: 1, latencyMs: [1, 5] });
  const publish = startFeed(await cluster.addNode());
  const [slow, late] = [await cluster.addNode(), await cluster.addNode()];
  void (async () => {
    for await (const _ of slow.streams.consume(Quotes).batches()) await slow.sleep(100);
  })();
  await cluster.advance(1_000);

  // The list is larger than the producer's queue, so the slow consumer holds up its end.
  const symbolOf = (price: number) => String(price).padEnd(20_000);
  const quotes = Array.from({ length: 800 }, (_, price) => ({ symbol: symbolOf(price), price }));
  let isSent = false;
  const sent = publish(quotes).then(() => (isSent = true));
  await cluster.advance(10);
  const board = openBoard(late);
  await cluster.advance(40);
  expect(isSent).toBe(false);

  await cluster.advanceUntil(sent);
  await cluster.advance(2_000);
  expect((await board).size).toBe(quotes.length);
});

test("an invalid quote does not keep the state from later boards", async () => {
  await using cluster = await createTestCluster({ seed: 1 });
  const publish = startFeed(await cluster.addNode());
  await publish([{ symbol: "EURUSD", price: 1.1 }]);
  await expect(publish([{ symbol: "EURUSD", price: Number.NaN }])).rejects.toThrow();
  const board = await cluster.advanceUntil(openBoard(await cluster.addNode()));
  expect([...board.entries()]).toEqual([["EURUSD", 1.1]]);
});

test("a board drops a symbol that the next feed no longer has", async () => {
  await using cluster = await createTestCluster({ seed: 1 });
  const [first, second] = [await cluster.addNode(), await cluster.addNode()];
  await startFeed(first)([{ symbol: "EURDEM", price: 1.96 }]);
  const board = await cluster.advanceUntil(openBoard(await cluster.addNode()));
  await cluster.advanceUntil(first.close());
  await startFeed(second)([{ symbol: "EURUSD", price: 1.1 }]);
  await cluster.advance(2_000);
  expect([...board.entries()]).toEqual([["EURUSD", 1.1]]);
});
