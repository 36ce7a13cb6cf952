/** @module-tag slow */

import { cancelMove, moveData } from "@mosaik/store/internal";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { defineMap, defineQueue } from "../../src/index.ts";
import { formatRemedy } from "../../src/operations/health/problem.ts";
import { healthHandler, watchNetwork } from "../../src/operations/index.ts";
import type { TestCluster, TestNode } from "../../src/testing.ts";
import { twoSpaces } from "./cluster.ts";

const schema = z.string();

/** Watches the network from a node of its own, and returns a function that gives the verdict after some time. */
async function observe(cluster: TestCluster) {
  const observer = await cluster.addNode();
  const watch = watchNetwork(observer);
  onTestFinished(() => watch.close());
  // The watch would take skipped time for silence, and a stream of timers leaves none to skip.
  void (async () => {
    for (;;) await observer.sleep(100);
  })().catch(() => {});
  return async (afterMs: number) => {
    await cluster.advance(afterMs);
    return watch.assess();
  };
}

async function isReady(node: TestNode): Promise<boolean> {
  return (await healthHandler(node).fetch(new Request("http://localhost/readyz"))).ok;
}

test("a space that loses its majority is named, and keeps neither a client nor another space from being ready", async () => {
  const { cluster, node, home, events } = await twoSpaces();
  const others = [
    await cluster.addNode({ space: "events" }),
    await cluster.addNode({ space: "events" }),
  ];
  const verdict = await observe(cluster);
  await (await node.open(defineMap("clicks", { schema, space: "events" }))).set("a", "1");
  expect(await verdict(30_000)).toMatchObject({
    summary: "6 nodes, 2 spaces, no problems; the next loss stops writes to the space default",
  });
  for (const other of others) cluster.crash(other);
  const { problems, summary } = await verdict(30_000);
  expect(problems).toMatchObject([
    {
      title: "mosaik/keyspace/events cannot commit",
      remedy: expect.stringContaining("mosaik data recover --space events"),
    },
  ]);
  expect(summary).toContain("the space events unavailable");
  expect(await Promise.all([node, home, events].map(isReady))).toEqual([true, true, false]);
});

test("a closing client finishes its work in one space while another is down", async () => {
  const { cluster, node, events } = await twoSpaces();
  const Orders = defineMap("orders", { schema });
  const orders = await node.open(Orders);
  (await node.open(defineQueue("clicks", { schema, space: "events" }))).work(() => {});
  await node.lock("import", { space: "events" });
  await node.lock("import");
  const next = await cluster.addNode();
  const nextOrders = await next.open(Orders);
  const locking = next.lock("import");
  await cluster.advance(1_000);
  cluster.pause(events);
  const writing = orders.set("a", "last");
  const startMs = cluster.now();
  const closing = node.close();
  await writing;
  expect(cluster.now()).toBe(startMs);
  // Locks are released once the workers have stopped, since their handlers may rely on them. A lease lasts 10 s.
  await locking;
  expect(cluster.now() - startMs).toBeLessThan(2_000);
  await closing;
  expect(await nextOrders.get("a")).toBe("last");
});

test("a client that waits for a space which nobody serves is a problem", async () => {
  const { cluster, node } = await twoSpaces();
  const verdict = await observe(cluster);
  await expect(node.open(defineMap("a", { schema, space: "evnts" }))).rejects.toThrow("evnts");
  expect((await verdict(10_000)).problems).toMatchObject([
    { title: "The space evnts has no data node" },
  ]);
});

test("the last data node of a space and its waiting clients are one problem", async () => {
  const { cluster, node, events } = await twoSpaces();
  const verdict = await observe(cluster);
  (await node.open(defineQueue("clicks", { schema, space: "events" }))).work(() => {});
  await verdict(5_000);
  cluster.crash(events);
  expect((await verdict(120_000)).problems).toMatchObject([
    { title: "The space events has no data node", causedBy: [events.peer] },
  ]);
});

test("a move that takes long is a problem until it is called off", async () => {
  const { cluster, node } = await twoSpaces();
  const verdict = await observe(cluster);
  await node.lock("deploy");
  const request = { to: "events", locks: ["deploy"] };
  const moving = moveData(node.data.client, request, { drainMs: 600_000 }).catch(String);
  expect((await verdict(30_000)).problems).toEqual([]);
  const { problems } = await verdict(40_000);
  expect(problems).toMatchObject([
    {
      severity: "error",
      title: "The move from default to events has not finished",
      evidence: expect.stringContaining("none of their locks is granted"),
    },
  ]);
  expect(problems.map(formatRemedy)[0]).toContain("mosaik data move --cancel --to events");
  await cluster.advanceUntil(cancelMove(node.data.client, "default"));
  expect((await verdict(5_000)).problems).toEqual([]);
  expect(await moving).toContain("called off");
});
