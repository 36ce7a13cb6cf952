import { describe, expect, it } from "vitest";
import { defineStream, type StreamStart } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { warningsAndErrors } from "./logs.ts";

const Readings = defineStream<{ isAlarm: boolean }>("readings");

/** A plant that has sent one alarm to a pager. */
async function plant(cluster: Cluster) {
  const { log, lines } = warningsAndErrors("data loss");
  const [feed, pager] = [await cluster.node(), await cluster.nodeWith({ log })];
  const producer = feed.streams.produce(Readings, { recent: { items: 100 } });
  const seen = { alarms: 0 };
  const page = (start: StreamStart) => {
    const consumer = pager.streams.consume(Readings, { filter: { isAlarm: true }, start });
    void (async () => {
      for await (const _ of consumer) seen.alarms++;
    })();
    return consumer;
  };
  const send = (count: number, isAlarm: boolean) =>
    producer.sendMany(Array.from({ length: count }, () => ({ isAlarm })));
  const first = page("latest");
  await first.when.subscribed();
  await send(1, true);
  await cluster.until(() => seen.alarms === 1);
  return { first, page, send, seen, lines };
}

describe("a filtered consumer that continues from a position", () => {
  it("reports no loss for the items that its predecessor has left out long ago", () =>
    inCluster(async (cluster) => {
      const { first, page, send, seen, lines } = await plant(cluster);
      await send(1_000, false);
      await cluster.sleep(3_000);
      const { position } = first;
      await first.close();
      await cluster.sleep(120_000);
      await send(1, true);
      const second = page({ position });
      await cluster.sleep(5_000);
      expect([seen.alarms, second.totals.gaps, lines]).toEqual([2, 0, []]);
    }));

  it.each([0, 3])("counts only the %i matches that it has missed since the last item", (missed) =>
    inCluster(async (cluster) => {
      const { first, page, send, seen, lines } = await plant(cluster);
      const { position } = first;
      await send(1_000, false);
      await first.close();
      await cluster.sleep(5_000);
      await send(missed, true);
      await send(1_000, false);
      await send(1, true);
      const second = page({ position });
      await cluster.sleep(5_000);
      expect([seen.alarms, second.totals.gaps]).toEqual([2, missed]);
      expect(lines).toHaveLength(Math.min(missed, 1));
    }),
  );
});

it("a position does not move past a match that has not been read", () =>
  inCluster(async (cluster) => {
    const [feed, pager] = [await cluster.node(), await cluster.node()];
    const consumer = pager.streams.consume(Readings, { filter: { isAlarm: true } });
    const producer = feed.streams.produce(Readings);
    await producer.sendMany([true, false, false].map((isAlarm) => ({ isAlarm })));
    await cluster.sleep(3_000);
    expect(consumer.position.get(feed.peer)?.sequence).toBe(0);
    consumer.tryReceive();
    expect(consumer.position.get(feed.peer)?.sequence).toBe(3);
  }));
