/** @module-tag slow */
import type { Node } from "mosaik";
import { createTestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { type Book, CurrentBook, History, runFeed, Updates } from "./order-book.ts";

const opening: Book = new Map([
  [100, 7],
  [101, 3],
]);

/** Adds 1 at the price 101 this many times, and then stays open. */
async function* additions(count: number) {
  for (let sent = 0; sent < count; sent++) yield { price: 101, change: 1 };
  await new Promise(() => {});
}

async function record(node: Node): Promise<void> {
  node.streams.record(Updates, await node.open(History), { unknownFields: "keep" });
}

test("a late view has the levels that no delta has touched", async () => {
  await using cluster = await createTestCluster({ seed: 1, dataNodes: 1 });
  await record(await cluster.addNode());
  const feed = await cluster.addNode();
  void runFeed(feed, opening, additions(10));
  await cluster.advance(1_000);
  await feed.close();

  const view = (await cluster.addNode()).views.fold(CurrentBook);
  await cluster.advanceUntil(view.when.ready());
  expect(view.get("book")).toEqual(new Map([...opening, [101, 13]]));
});

test("a recording that has missed the opening snapshot is right from the next snapshot on", async () => {
  await using cluster = await createTestCluster({ seed: 1, dataNodes: 1 });
  void runFeed(await cluster.addNode(), opening, additions(1_700));
  await cluster.advance(1_000);
  const late = await cluster.addNode();
  await record(late);
  await cluster.advance(2_000);

  const first = await (await late.open(History)).read({ follow: false }).next();
  expect(first.value?.value.kind).toBe("delta");
  const view = late.views.fold(CurrentBook);
  await cluster.advanceUntil(view.when.ready());
  expect(view.get("book")).toEqual(new Map([...opening, [101, 1_703]]));
});

test("the snapshot of a new feed replaces the book of its predecessor", async () => {
  await using cluster = await createTestCluster({ seed: 1, dataNodes: 1 });
  const reader = await cluster.addNode();
  await record(reader);
  const view = reader.views.fold(CurrentBook);
  for (const book of [opening, new Map([[99, 1]])]) {
    const feed = await cluster.addNode();
    void runFeed(feed, book, additions(2));
    await cluster.advance(1_000);
    await feed.close();
  }
  expect(view.get("book")).toEqual(
    new Map([
      [99, 1],
      [101, 2],
    ]),
  );
});
