import { findDuplicates, moveData, openByName, RetireAction } from "@mosaik/store/internal";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import type { TestNode } from "../../src/testing.ts";
import { placesIn, type TwoSpaces, twoSpaces } from "./cluster.ts";

const schema = z.string();
const Orders = defineMap("orders", { schema });
const Clicks = defineMap("clicks", { schema, space: "events" });

/** Two spaces with a map in each, and a client that has been idle since it wrote them. */
async function filledSpaces(): Promise<TwoSpaces> {
  const spaces = await twoSpaces();
  for (const Definition of [Orders, Clicks])
    await (await spaces.node.open(Definition)).set("a", "1");
  await spaces.cluster.advance(5_000);
  return spaces;
}

function missing(space: string, remedy: string) {
  return {
    code: "UNAVAILABLE",
    message: expect.stringMatching(new RegExp(`^the space "${space}" has no data node.*${remedy}`)),
    data: { space, missingSpaces: [space] },
  };
}

const eventsAreMissing = missing("events", "mosaik data retire events --force");

describe("while a space has no data node", () => {
  test.each([
    ["list()", (node: TestNode) => node.data.list()],
    ["drop()", (node: TestNode) => node.data.drop("clicks")],
    ["schedule.list()", (node: TestNode) => node.schedule.list().next()],
    ["a tool", (node: TestNode) => openByName(node.data, "clicks")],
  ])("%s fails and names it, on an idle client, a new client and a data node", async (_, call) => {
    const { cluster, node, home, events } = await filledSpaces();
    await events.close();
    await cluster.advance(1_000);
    const nodes = [node, await cluster.addNode(), home];
    for (const one of nodes)
      await expect(cluster.advanceUntil<unknown>(call(one))).rejects.toMatchObject(
        eventsAreMissing,
      );
  });

  test("a loop over the schedules advances time by itself until it fails", async () => {
    const { cluster, node, events } = await filledSpaces();
    cluster.crash(events);
    await cluster.advance(60_000);
    const loop = async (): Promise<void> => {
      for await (const schedule of node.schedule.list()) expect.unreachable(schedule.name);
    };
    await expect(loop()).rejects.toMatchObject(eventsAreMissing);
  });

  test("the names of another space are dropped at once, also without the default space", async () => {
    const { cluster, node, home } = await filledSpaces();
    cluster.crash(home);
    await cluster.advance(10_000);
    const refusal = missing("default", "mosaik data recreate default");
    await expect(node.data.drop("orders")).rejects.toMatchObject(refusal);
    await expect(node.data.list()).rejects.toMatchObject(refusal);
    const startMs = cluster.now();
    expect(await node.data.drop("clicks")).toMatchObject({ entries: 1 });
    expect(cluster.now() - startMs).toBeLessThan(200);
  });

  test("a tool names it within its own timeout, also for a name that was moved there", async () => {
    const { cluster, node, events } = await filledSpaces();
    await cluster.advanceUntil(
      moveData(node.data.client, { collections: ["orders"], to: "events" }),
    );
    await events.close();
    const tool = await cluster.addNode();
    const startMs = cluster.now();
    await expect(cluster.advanceUntil(openByName(tool.data, "orders"))).rejects.toMatchObject(
      eventsAreMissing,
    );
    expect(cluster.now() - startMs).toBeLessThan(2_000);
  });

  test("the search for duplicates says that it has not read it", async () => {
    const { cluster, node, events } = await filledSpaces();
    await events.close();
    await cluster.advance(1_000);
    const { failures } = await cluster.advanceUntil(findDuplicates(node.data.client));
    expect([...failures]).toMatchObject([["events", eventsAreMissing]]);
  });

  test("calls wait for its restart, unless their signal ends that", async () => {
    const { cluster, node, events } = await filledSpaces();
    await events.close();
    await cluster.advance(1_000);
    const stop = new AbortController();
    const stopped = node.data.list({ signal: stop.signal }).catch((error: unknown) => error);
    const calls = Promise.all([placesIn(node), node.data.drop("unknown")]);
    await cluster.advance(5_000);
    stop.abort("enough");
    expect(await stopped).toBe("enough");
    await cluster.restart(events);
    expect(await cluster.advanceUntil(calls)).toEqual([
      ["clicks in events", "orders in default"],
      undefined,
    ]);
  });
});

test("a space that has been retired fails no call", async () => {
  const { cluster, node, home, events } = await filledSpaces();
  await cluster.advanceUntil(moveData(node.data.client, { collections: ["orders"], to: "events" }));
  await events.close();
  await expect(node.data.list()).rejects.toMatchObject(eventsAreMissing);
  await cluster.advance(5_000);
  await using planner = await cluster.advanceUntil(home.diagnostics.inspect(home.peer));
  await cluster.advanceUntil(planner.act(RetireAction, { space: "events", force: true }));
  await cluster.advance(5_000);
  for (const one of [node, await cluster.addNode()]) {
    expect(await one.data.list()).toEqual([]);
    for (const name of ["clicks", "orders"]) expect(await one.data.drop(name)).toBeUndefined();
  }
});

test("a space in memory is missing for two minutes, and not again after a restart of the others", async () => {
  const { cluster, node, home } = await filledSpaces();
  const cache = await cluster.addNode({ space: "cache", hasDisk: false });
  await (await node.open(defineMap("pages", { schema, space: "cache" }))).set("/", "home");
  await cluster.advance(10_000);
  cluster.crash(cache);
  await cluster.advance(90_000);
  await expect(node.data.drop("pages")).rejects.toMatchObject(missing("cache", "retire cache"));
  await cluster.advance(30_000);
  expect(await node.data.drop("pages")).toBeUndefined();
  await cluster.restart(home);
  expect(await placesIn(node)).toEqual(["clicks in events", "orders in default"]);
});
