/** @module-tag slow */

import { defineStream, type ProduceOptions, type StreamDefinition } from "@mosaik/streams";
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import type { NodeInit } from "../../../discovery/test/simulated-network.ts";
import { KeptBudget } from "../../../streams/src/environment/kept-budget.ts";
import { warningsAndErrors } from "../../../streams/test/logs.ts";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { Cluster, inCluster } from "../cluster.ts";
import { collect } from "../jobs/setup.ts";
import { viewer } from "../view/setup.ts";
import { range } from "./setup.ts";

const schema = z.number();
const Open = defineStream("numbers", { schema });
/** Only the feed knows this rule, because its rules alone decide what it keeps. */
const Restricted = defineStream("numbers", { schema, allow: { consume: () => true } });
const secretKey = new Uint8Array(32).fill(7);

/** A data node, and a feed that has no recent items and does not wait for consumers. */
async function startFeed(
  cluster: Cluster,
  options: ProduceOptions<number> = {},
  stream: StreamDefinition<number> = Open,
) {
  const server = await cluster.dataNode({ founders: 1 });
  const { log, lines: losses } = warningsAndErrors("data loss");
  const feed = await viewer(cluster, { log });
  const producer = feed.streams.produce(stream, { onlineWhen: { atLeast: 0 }, ...options });
  const open = (node: typeof feed, name = "history") => node.open(defineEventLog(name, { schema }));
  const record = async (node: typeof feed, name?: string) => {
    const recorder = node.streams.record(Open, await open(node, name), {
      unknownFields: "drop",
      onGap: () => {},
    });
    await cluster.sleep(2_000);
    return recorder;
  };
  return {
    server,
    feed,
    producer,
    losses,
    record,
    async startRecorder(init: NodeInit = {}, name?: string) {
      const node = await viewer(cluster, init);
      await record(node, name);
      return node;
    },
    async send(count: number): Promise<void> {
      const { sequence } = producer.position;
      await producer.sendMany(range(sequence, sequence + count));
      await cluster.sleep(1_000);
    },
    async recorded(name?: string): Promise<number[]> {
      const events = await collect((await open(feed, name)).read({ follow: false }));
      return events.map(({ value }) => value);
    },
  };
}

/** Watches how many bytes all producers keep. */
function watchKeptBytes() {
  const count = vi.spyOn(KeptBudget.prototype, "count");
  return {
    bytes: () => count.mock.calls.reduce((sum, [bytes]) => sum + bytes, 0),
    [Symbol.dispose]: () => count.mockRestore(),
  };
}

describe("the successor of a recorder", () => {
  test.each(["disconnect", "drop-oldest", "wait"] as const)(
    "appends what was sent since that recorder has closed, under the policy %s",
    (policy) =>
      inCluster(async (cluster) => {
        const { startRecorder, send, recorded } = await startFeed(cluster, { lag: { policy } });
        const first = await startRecorder();
        await send(3);
        await first.close();
        await send(3);
        await startRecorder();
        expect(await recorded()).toEqual(range(0, 6));
      }),
  );

  test("appends what a crashed recorder had received, also over an earlier connection", () =>
    inCluster(async (cluster) => {
      const { server, producer, startRecorder, send, recorded } = await startFeed(cluster);
      const first = await startRecorder();
      await server.close();
      await send(3);
      const cut = cluster.memory.partition([first.peer]);
      await cluster.until(() => producer.consumers.length === 0, 10_000);
      cut[Symbol.dispose]();
      await cluster.until(() => producer.consumers.length === 1, 30_000);
      await send(3);
      await cluster.sleep(10_000);
      cluster.kill(first);
      await cluster.restart(server);
      await startRecorder();
      expect(await recorded()).toEqual(range(0, 6));
    }));

  test("may run on the node of the producer, as its predecessor did", () =>
    inCluster(async (cluster) => {
      const { feed, record, send, recorded } = await startFeed(cluster);
      await (await record(feed)).close();
      await send(3);
      await record(feed);
      expect(await recorded()).toEqual(range(0, 3));
    }));

  test("gets the newest items that fit into the lag limits", () =>
    inCluster(async (cluster) => {
      const { startRecorder, send, recorded } = await startFeed(cluster, { lag: { maxItems: 4 } });
      await (await startRecorder()).close();
      await send(10);
      await startRecorder();
      await cluster.sleep(6_000);
      expect(await recorded()).toEqual(range(6, 10));
    }));

  test.each([
    [590_000, [0, 1, 2]],
    [600_000, []],
  ])("that comes after %i ms gets %j", async (absentMs, expected) => {
    const cluster = new Cluster();
    const story = async (): Promise<void> => {
      const { startRecorder, send, recorded } = await startFeed(cluster);
      await (await startRecorder()).close();
      await send(3);
      await cluster.sleep(absentMs);
      await startRecorder();
      expect(await recorded()).toEqual(expected);
    };
    await cluster.world.settle(story(), { withinMs: 700_000 }); // which is more than `inCluster` allows
    await cluster.run(async () => {}); // closes the nodes
  });
});

describe("the items that are kept for a recorder", () => {
  test("go neither to the recorder of another log nor to a plain consumer", () =>
    inCluster(async (cluster) => {
      const { startRecorder, send, recorded } = await startFeed(cluster);
      await (await startRecorder({ secretKey })).close();
      await send(3);
      const other = await startRecorder({ secretKey }, "other");
      const consumer = other.streams.consume(Open, { start: "first" });
      await cluster.sleep(1_000);
      await send(1);
      await cluster.sleep(6_000);
      expect([consumer.tryReceive(), await recorded("other")]).toEqual([3, [3]]);
      await startRecorder();
      expect(await recorded()).toEqual(range(0, 4));
    }));

  test.each([
    ["allow.consume", {}, Restricted],
    ["the option allow", { allow: () => true }, Open],
  ])("go only to the same peer in a stream with %s", (_, options, stream) =>
    inCluster(async (cluster) => {
      const { startRecorder, send, recorded } = await startFeed(cluster, options, stream);
      await (await startRecorder({ secretKey })).close();
      await send(3);
      const successor = await startRecorder({ secretKey });
      expect(await recorded()).toEqual([0, 1, 2]);
      await successor.close();
      await send(3);
      await startRecorder();
      await send(1);
      await cluster.sleep(6_000);
      expect(await recorded()).toEqual([0, 1, 2, 6]);
    }),
  );

  test("are not discarded on the word of another peer in a restricted stream", () =>
    inCluster(async (cluster) => {
      const { startRecorder, send, recorded } = await startFeed(cluster, {}, Restricted);
      await (await startRecorder({ secretKey })).close();
      const impostor = await viewer(cluster);
      const posing = impostor.streams.consume(Open, { recordsInto: "history" });
      await cluster.sleep(2_000);
      await send(3);
      expect(posing.tryReceive()).toBe(0);
      for (const [peer, { incarnation }] of posing.position)
        posing["~confirmAppended"](peer, incarnation, 3);
      await cluster.sleep(6_000);
      await impostor.close();
      await startRecorder({ secretKey });
      expect(await recorded()).toEqual([0, 1, 2]);
    }));

  test("are discarded when its peer is refused", () =>
    inCluster(async (cluster) => {
      let isAllowed = true;
      const { startRecorder, send, recorded } = await startFeed(cluster, {
        allow: () => isAllowed,
      });
      await (await startRecorder({ secretKey })).close();
      isAllowed = false;
      await send(3);
      await (await startRecorder({ secretKey })).close();
      isAllowed = true;
      await startRecorder({ secretKey });
      await send(1);
      await cluster.sleep(6_000);
      expect(await recorded()).toEqual([3]);
    }));

  test("are freed once another recorder has appended them", () =>
    inCluster(async (cluster) => {
      using kept = watchKeptBytes();
      const { startRecorder, send } = await startFeed(cluster);
      const [dead] = [await startRecorder(), await startRecorder()];
      cluster.kill(dead);
      await cluster.sleep(20_000);
      await send(3);
      expect(kept.bytes()).toBeGreaterThan(0);
      await cluster.sleep(4_000);
      expect(kept.bytes()).toBe(0);
    }));

  test("are freed although the connection was lost when they were appended", () =>
    inCluster(async (cluster) => {
      using kept = watchKeptBytes();
      const { feed, startRecorder, send } = await startFeed(cluster);
      await startRecorder();
      await send(3);
      const cut = cluster.memory.partition([feed.peer]);
      await cluster.sleep(10_000);
      cut[Symbol.dispose]();
      expect(kept.bytes()).toBeGreaterThan(0);
      await cluster.until(() => kept.bytes() === 0, 30_000);
    }));
});

describe("a producer whose only recorder is away", () => {
  test("is offline as without any consumer, and closes at once", () =>
    inCluster(async (cluster) => {
      const { producer, startRecorder, send } = await startFeed(cluster, { onlineWhen: {} });
      const recorder = await startRecorder();
      await send(1);
      await recorder.close();
      await cluster.until(() => !producer.online);
      expect(producer.trySend(1)).toBe("offline");
      await cluster.within(10, producer.close());
    }));

  test.each([
    ["does not warn if a successor comes", true],
    ["warns if no successor comes", false],
  ])("under the policy wait %s for the items that it has left behind", (_, isReplaced) =>
    inCluster(async (cluster) => {
      const options = { lag: { policy: "wait" }, egress: { bytesPerSecond: 10 } } as const;
      const { producer, losses, startRecorder, send, recorded } = await startFeed(cluster, options);
      const recorder = await startRecorder();
      await send(10);
      await recorder.close();
      const items = 10 - (await recorded()).length;
      expect(items).toBeGreaterThan(0);
      if (isReplaced) await startRecorder();
      await cluster.sleep(30_000);
      await producer.close();
      expect(losses).toMatchObject(isReplaced ? [] : [{ facts: { items } }]);
    }),
  );
});
