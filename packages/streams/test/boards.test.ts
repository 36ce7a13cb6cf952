// A board is a consumer with `latestBy`. It ends with the newest item of each key, or is told that it may not.
import { describe, expect, it } from "vitest";
import {
  type ConsumeOptions,
  defineStream,
  type ProduceOptions,
  type StreamDefinition,
  type StreamStart,
} from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { warningsAndErrors } from "./logs.ts";

interface Change {
  readonly door: string;
  readonly n: number;
}

const Doors = defineStream<Change>("doors");
const NextDoors = defineStream<Change>("doors", {
  version: 2,
  previous: { 1: { read: (change: Change) => change } },
});

async function house(
  cluster: Cluster,
  produce: ProduceOptions<Change> = {},
  consume: ConsumeOptions<Change, StreamStart> = {},
  definition: StreamDefinition<Change> = Doors,
) {
  const { log, lines } = warningsAndErrors("data loss");
  const [feed, page] = [await cluster.node(), await cluster.nodeWith({ log })];
  const producer = feed.streams.produce(Doors, { onlineWhen: { atLeast: 0 }, ...produce });
  const consumer = page.streams.consume(definition, { lag: { latestBy: "door" }, ...consume });
  const seen = {
    board: {} as Record<string, number>,
    items: 0,
    states: 0,
    reasons: [] as unknown[],
  };
  void (async () => {
    for await (const delivery of consumer.deliveries()) {
      if (delivery.kind === "initial-state") seen.states++;
      else if (delivery.kind === "item") {
        expect(delivery.sequence).toBe(delivery.item.n);
        seen.board[delivery.item.door] = delivery.item.n;
        seen.items++;
      } else if (delivery.reason !== undefined) seen.reasons.push(delivery.reason);
    }
  })();
  await consumer.when.subscribed();
  /** Sends a change for each letter. */
  const send = (doors: string) =>
    producer.sendMany([...doors].map((door, at) => ({ door, n: producer.position.sequence + at })));
  /** Sends some changes into a dead connection, and others once the producer has noticed. */
  const outage = async (unnoticed: string, noticed: string, absentMs = 5_000): Promise<void> => {
    const cut = cluster.memory.partition([page.peer]);
    await send(unnoticed);
    await cluster.until(() => producer.consumers.length === 0, 10_000);
    await send(noticed);
    await cluster.sleep(absentMs);
    cut[Symbol.dispose]();
    await cluster.sleep(30_000);
  };
  return { feed, page, producer, consumer, seen, lines, send, outage };
}

describe("a board whose connection is lost", () => {
  it.each([Doors, NextDoors])("ends with the newest item of each key in version $version", (read) =>
    inCluster(async (cluster) => {
      const { consumer, seen, lines, send, outage } = await house(cluster, {}, {}, read);
      await send("abz");
      await cluster.sleep(1_000);
      await outage("abc", "cdcd");
      expect(seen.board).toEqual({ z: 2, a: 3, b: 4, c: 8, d: 9 });
      await outage("z", "a");
      expect(seen.board).toEqual({ z: 10, a: 11, b: 4, c: 8, d: 9 });
      expect(seen.items + consumer.totals.gaps).toBe(12);
      expect([...lines, ...seen.reasons]).toEqual([]);
    }),
  );

  it("still tells filtered items from replaced items", () =>
    inCluster(async (cluster) => {
      const filter = { door: { $ne: "x" } };
      const { consumer, seen, send, outage } = await house(cluster, {}, { filter });
      await send("xaxx");
      await cluster.sleep(3_000);
      await outage("xbx", "cxcxx");
      expect(seen).toMatchObject({ board: { a: 1, b: 5, c: 9 }, reasons: [] });
      expect(consumer.totals).toMatchObject({ items: 3, gaps: 1, filtered: 8 });
    }));

  it.each<[string, ProduceOptions<Change>, number, Record<string, number>]>([
    ["for longer than 30 seconds", {}, 30_001, {}],
    ["with more keys than its queue holds", { lag: { maxItems: 2 } }, 0, { c: 2, d: 3 }],
  ])("is told of its loss if it is away %s", (_, options, absentMs, board) =>
    inCluster(async (cluster) => {
      const { seen, lines, outage } = await house(cluster, options);
      await outage("a", "bcd", absentMs);
      expect(seen.board).toEqual(board);
      expect(seen.reasons).toMatchObject([{ code: "UNAVAILABLE" }]);
      expect(lines).toHaveLength(1);
    }),
  );

  it("is told of its loss if the producer restarts meanwhile", () =>
    inCluster(async (cluster) => {
      const { feed, page, producer, seen, send } = await house(cluster);
      const cut = cluster.memory.partition([page.peer]);
      await cluster.until(() => producer.consumers.length === 0, 10_000);
      await send("a");
      await producer.close();
      feed.streams.produce(Doors);
      cut[Symbol.dispose]();
      await cluster.until(() => seen.reasons.length > 0, 30_000);
      expect(seen.reasons).toMatchObject([{ code: "UNAVAILABLE" }]);
    }));

  it("gets a new state only if its queue was not kept", () =>
    inCluster(async (cluster) => {
      const initialState = () => [];
      const { seen, outage } = await house(cluster, { initialState }, { start: "initial-state" });
      await cluster.until(() => seen.states === 1);
      await outage("a", "b");
      expect(seen).toMatchObject({ board: { a: 0, b: 1 }, states: 1 });
      await outage("a", "b", 30_001);
      expect(seen).toMatchObject({ states: 2, reasons: [] });
    }));

  it("does not get its items once it has been refused, even if it is allowed again", () =>
    inCluster(async (cluster) => {
      let isAllowed = true;
      const { page, producer, consumer, seen, send } = await house(cluster, {
        allow: () => isAllowed,
      });
      const cut = cluster.memory.partition([page.peer]);
      await cluster.until(() => producer.consumers.length === 0, 10_000);
      isAllowed = false;
      await send("ab");
      cut[Symbol.dispose]();
      await cluster.until(() => [...consumer.refusals.values()].includes("not-allowed"), 15_000);
      isAllowed = true;
      page.discovery.addTags("paid"); // makes it try again at once
      await cluster.until(() => consumer.totals.gaps === 2, 5_000);
      expect(seen.board).toEqual({});
    }));
});
