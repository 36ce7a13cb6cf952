import { openByName, readEntries } from "@mosaik/store/internal";
import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import {
  defineCell,
  defineEventLog,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineQueue,
  defineSet,
} from "../../src/index.ts";
import { createTestCluster, createTestNode } from "../../src/testing.ts";
import { placesIn, twoSpaces } from "./cluster.ts";

const schema = z.string();
const space = "events";
const Orders = defineMap("orders", { schema });
const Clicks = defineMap("clicks", { schema, space });

describe("the option space", () => {
  test("puts every kind of definition into that space", { tags: "slow" }, async () => {
    const { node } = await twoSpaces();
    await node.open(Orders);
    await node.open(Clicks);
    await node.open(defineSet("set", { schema, space }));
    await node.open(defineCell("cell", { schema, space }));
    await node.open(defineOnce("once", { schema, space }));
    await node.open(defineList("list", { schema, space }));
    await node.open(definePriorityQueue("heap", { schema, space }));
    await node.open(defineQueue("queue", { schema, space }));
    await node.open(defineEventLog("log", { schema, space }));
    expect(await placesIn(node)).toEqual([
      ...["cell", "clicks", "heap", "list", "log", "once"].map((name) => `${name} in events`),
      "orders in default",
      ...["queue", "set"].map((name) => `${name} in events`),
    ]);
    expect(await node.data.drop("clicks")).toBeDefined();
    expect(await placesIn(node)).not.toContain("clicks in events");
  });

  test("is checked where it is given", async () => {
    expect(() => defineMap("a", { schema, space: "Events" })).toThrow(/lower-case/);
    const { node } = await twoSpaces();
    await expect(node.lock("a", { space: "" })).rejects.toThrow(RangeError);
  });

  test("names the spaces that exist if nobody serves it", { tags: "slow" }, async () => {
    const { node } = await twoSpaces();
    const expected = {
      code: "UNAVAILABLE",
      message: expect.stringContaining(
        'no data node serves the space "evnets"; the spaces of this network are "default", "events"',
      ),
    };
    await expect(node.open(defineMap("a", { schema, space: "evnets" }))).rejects.toMatchObject(
      expected,
    );
    await expect(
      node.transaction((tx) => tx.open(defineMap("b", { schema, space: "evnets" })).get("a")),
    ).rejects.toMatchObject(expected);
  });

  test("works on a test node, which still refuses what production would", async () => {
    const node = await createTestNode();
    onTestFinished(() => node.close());
    const [first, second] = [await node.lock("a"), await node.lock("b", { space })];
    await node.transaction((tx) => tx.open(Clicks).set("a", "1"), { lock: second });
    expect(first.signal.aborted).toBe(false);
    const crossing = node.transaction((tx) => tx.open(Clicks).set("a", "2"), { lock: first });
    await expect(crossing).rejects.toMatchObject({ code: "REJECTED", detail: "across-spaces" });
    expect(await (await node.open(Clicks)).get("a")).toBe("1");
  });

  test("works if it is first used while the data node that stands in is away", async () => {
    const cluster = await createTestCluster({ dataNodes: 1 });
    onTestFinished(() => cluster.close());
    const [home, node] = [await cluster.leader(), await cluster.addNode()];
    await node.open(Orders);
    await home.close();
    await cluster.advance(1_000);
    const opening = node.open(Clicks);
    await cluster.restart(home);
    expect(await (await opening).size()).toBe(0);
  });

  test("can change after a drop", { tags: "slow" }, async () => {
    const { cluster, node } = await twoSpaces();
    await (await cluster.addNode()).open(Clicks);
    await node.data.drop("clicks");
    await node.open(defineMap("clicks", { schema }));
    expect(await placesIn(node)).toEqual(["clicks in default"]);
  });

  test("is known to the tools that read entries", async () => {
    const { node } = await twoSpaces();
    await (await node.open(Clicks)).set("a", "1");
    const { entries } = await readEntries(await openByName(node.data, "clicks"));
    expect(entries).toHaveLength(1);
  });
});

describe("a changed space", () => {
  const Changed = defineMap("orders", { schema, space });

  test("finds the data where it is, and says so", { tags: "slow" }, async () => {
    const { cluster, node, warnings } = await twoSpaces();
    await (await node.open(Orders)).set("a", "1");
    expect(await (await (await cluster.addNode()).open(Changed)).get("a")).toBe("1");
    expect(warnings).toEqual([expect.stringContaining('"orders" is in the space "default"')]);
    await (await cluster.addNode()).transaction((tx) => tx.open(Changed).set("b", "2"));
    expect(await (await node.open(Orders)).get("b")).toBe("2");
    expect(await placesIn(node)).toEqual(["orders in default"]);
  });

  test("is not misled by a data node that is behind, and answers first", {
    tags: "slow",
  }, async () => {
    const { cluster, node, home } = await twoSpaces();
    const second = await cluster.addNode({ space: "default" });
    await cluster.addNode({ space: "default" });
    await cluster.advance(30_000);
    const deployed = await cluster.addNode();
    await node.data.client.locate(Orders);
    cluster.partition([home, second, node]);
    await (await node.open(Orders)).set("a", "1");
    const opening = deployed.open(Changed);
    await cluster.advance(500);
    cluster.heal();
    expect(await (await opening).get("a")).toBe("1");
  });

  test("finds the data from a data node that is still joining", { tags: "slow" }, async () => {
    const { cluster, node, events } = await twoSpaces();
    await (await node.open(Orders)).set("a", "1");
    cluster.crash(events);
    cluster.partition([events]);
    await cluster.restart(events);
    const opening = events.open(Changed);
    await cluster.advance(1_500);
    cluster.heal();
    expect(await (await opening).get("a")).toBe("1");
  });

  test("finds each of a thousand collections that are opened at once", {
    tags: "slow",
  }, async () => {
    const { cluster, node } = await twoSpaces();
    const names = Array.from({ length: 1_000 }, (_, at) => `tenant-${at}`);
    await Promise.all(names.map((name) => node.open(defineMap(name, { schema }))));
    const deployed = await cluster.addNode();
    await Promise.all(names.map((name) => deployed.open(defineMap(name, { schema, space }))));
    expect(await placesIn(node)).toEqual(names.sort().map((name) => `${name} in default`));
  });

  test("creates nothing while the former space has no majority", { tags: "slow" }, async () => {
    const { cluster, node, home } = await twoSpaces();
    const others = [
      await cluster.addNode({ space: "default" }),
      await cluster.addNode({ space: "default" }),
    ];
    await (await node.open(Orders)).set("a", "1");
    await cluster.advance(30_000);
    const deployed = await cluster.addNode();
    for (const other of others) cluster.crash(other);
    await expect(deployed.open(Changed)).rejects.toMatchObject({ code: "NO_QUORUM" });
    for (const other of others) await cluster.restart(other);
    expect(await placesIn(home)).toEqual(["orders in default"]);
  });

  test("creates nothing while the former space is silent, or has left", {
    tags: "slow",
  }, async () => {
    const { cluster, node, events } = await twoSpaces();
    await node.open(Clicks);
    const Former = defineMap("clicks", { schema });
    const deployed = await cluster.addNode();
    await cluster.advance(1_000);
    cluster.pause(events);
    await expect(deployed.open(Former)).rejects.toThrow('the space "events"');
    cluster.resume(events);
    await events.close();
    await cluster.advance(1_000);
    await expect((await cluster.addNode()).open(Former)).rejects.toThrow('the space "events"');
  });

  test("creates nothing even if the whole network has restarted without the former space", {
    tags: "slow",
  }, async () => {
    const { cluster, node, home, events } = await twoSpaces();
    await node.open(Clicks);
    for (const one of [node, events, home]) cluster.crash(one);
    await cluster.restart(home);
    await expect(home.open(defineMap("clicks", { schema }))).rejects.toThrow('the space "events"');
    await home.open(Orders);
    await cluster.restart(events);
    expect(await placesIn(home)).toEqual(["clicks in events", "orders in default"]);
  });

  test("elects one node, although two releases disagree about the space", {
    tags: "slow",
  }, async () => {
    const { cluster, node } = await twoSpaces();
    const leaders: string[] = [];
    const lead =
      (name: string) =>
      ({ signal }: { signal: AbortSignal }) => {
        leaders.push(name);
        return new Promise((stop) => signal.addEventListener("abort", stop));
      };
    void node.lead("importer", lead("old"));
    await cluster.advanceUntil(() => leaders.length > 0);
    void (await cluster.addNode()).lead("importer", lead("new"), { space });
    await cluster.advance(10_000);
    expect(leaders).toEqual(["old"]);
  });
});

describe("across spaces", () => {
  const refusal = {
    code: "REJECTED",
    detail: "across-spaces",
    message: expect.stringMatching(
      /"orders" is in the space "default", and "clicks" is in the space "events".*mosaik data move/,
    ),
  };

  test.each(["reads", "writes"])("a transaction that %s is refused at once", async (what) => {
    const { cluster, node } = await twoSpaces();
    const startMs = cluster.now();
    const crossing = node.transaction(async (tx) => {
      for (const map of [tx.open(Orders), tx.open(Clicks)])
        await (what === "reads" ? map.get("a") : map.set("a", "1"));
    });
    await expect(crossing).rejects.toMatchObject(refusal);
    expect(cluster.now() - startMs).toBeLessThan(500);
    expect(await placesIn(node)).toEqual([]);
  });

  test("a child is refused", { tags: "slow" }, async () => {
    const { node } = await twoSpaces();
    const parents = await node.open(defineQueue("orders", { schema }));
    const Children = defineQueue("clicks", { schema, space });
    parents.work(
      (_value, run) =>
        run.startChild("count", Children, "x").catch((error: Error) => error.message),
      { steps: ["count"] },
    );
    expect(await parents.waitFor(await parents.add("a"))).toEqual(refusal.message);
    expect(await placesIn(node)).toEqual(["orders in default"]);
  });
});

test("a space that is down delays nothing in another", { tags: "slow" }, async () => {
  const { cluster, node, home } = await twoSpaces();
  const orders = await node.open(Orders);
  const Mails = defineQueue("mails", { schema, space });
  await home.open(Mails);
  cluster.crash(home);
  const lost = orders.set("a", "1").catch((error: Error) => error.message);
  const startMs = cluster.now();
  const mails = await node.open(Mails);
  mails.work((value) => value);
  expect(await mails.waitFor(await mails.add("hello"))).toBe("hello");
  await (await node.lock("a", { space })).release();
  expect(cluster.now() - startMs).toBeLessThan(500);
  expect(await cluster.advanceUntil(lost)).toContain('in the space "default"');
});
