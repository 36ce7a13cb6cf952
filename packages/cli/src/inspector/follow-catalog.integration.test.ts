import { digest } from "@mosaik/primitives";
import { createNode } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { followCatalog } from "./follow-catalog.ts";
import type { CatalogNews } from "./wire.ts";

test("an offer that the inspector's own node withdraws is no longer reported", async () => {
  await using node = await createNode({ network: "own-entry", listen: ["127.0.0.1:0"] });
  const offer = node.discovery.offer("group.starved", digest("test", "group"));
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const told: CatalogNews[] = [];
  void followCatalog(node, (news) => told.push(news), stop.signal);
  const offers = () => told.findLast((news) => news.kind === "entry")?.entry.offers;

  await expect.poll(offers, { timeout: 20_000 }).toHaveProperty(["group.starved"]);
  offer[Symbol.dispose]();
  await expect.poll(offers, { timeout: 20_000 }).not.toHaveProperty(["group.starved"]);
});
