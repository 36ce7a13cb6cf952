// What several recorders of one stream do about gaps, and what the log remembers of them.
import { defineStream, type RecordOptions, type StreamGap } from "@mosaik/streams";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, type EventLog } from "../../src/replay/event-log/index.ts";
import type { Cluster } from "../cluster.ts";
import { viewer } from "../view/setup.ts";
import { numbers, range, withLog } from "./setup.ts";

const Numbers = defineStream("numbers", { schema: z.number() });

/** Starts a recorder whose log refuses some numbers, which gives it gaps exactly where a test wants them. */
async function startRecorder(
  cluster: Cluster,
  lacks: (value: number) => boolean = () => false,
  options: Partial<RecordOptions> = {},
) {
  const node = await viewer(cluster);
  const gaps: StreamGap["count"][] = [];
  const log = await node.open(numbers({ schema: z.number().refine((value) => !lacks(value)) }));
  node.streams.record(Numbers, log, {
    unknownFields: "drop",
    onGap: ({ count }) => gaps.push(count),
    ...options,
  });
  await cluster.sleep(1_000);
  return { node, gaps };
}

async function startFeed(cluster: Cluster) {
  const producer = (await viewer(cluster)).streams.produce(Numbers, { recent: {} });
  await cluster.sleep(1_000);
  return producer;
}

/** Starts a feed whose item 0 all recorders have written, so that they count for its run. */
async function startRun(cluster: Cluster) {
  const producer = await startFeed(cluster);
  await producer.send(0);
  await cluster.sleep(500);
  return producer;
}

async function eventsOf<Value>(log: EventLog<Value>) {
  const events = [];
  for await (const event of log.read({ follow: false })) events.push(event);
  return events;
}

/** The values of a log, with `-n` before a value that follows n missing items. */
async function contentsOf(log: EventLog<number>): Promise<number[]> {
  return (await eventsOf(log)).flatMap(({ value, missingBefore }) =>
    missingBefore > 0 ? [-missingBefore, value] : [value],
  );
}

test("two recorders fill each other's gaps, and skip at once what both lack", () =>
  withLog({}, async (log, cluster) => {
    const one = await startRecorder(cluster, (value) => value % 10 === 3 || value % 10 === 7);
    const other = await startRecorder(cluster, (value) => value % 10 === 5 || value % 10 === 7);
    await (await startRun(cluster)).sendMany(range(1, 40));
    await cluster.sleep(1_000);
    expect(await contentsOf(log)).toEqual(range(0, 40).map((n) => (n % 10 === 7 ? -1 : n)));
    expect([...one.gaps, ...other.gaps].reduce((sum = 0, count = 0) => sum + count)).toBe(4);
    expect((await log.status()).missingItems).toBe(4);
  }));

test("a recorder waits for another that has not yet written a run which has just begun", () =>
  withLog({}, async (log, cluster, _node, server) => {
    await startRecorder(cluster, (value) => value === 5);
    const slower = await startRecorder(cluster);
    const feed = await startFeed(cluster);
    const stall = cluster.memory.stall(slower.node.peer, server.peer);
    await feed.sendMany(range(0, 10));
    await cluster.sleep(500);
    stall[Symbol.dispose]();
    await cluster.sleep(1_000);
    expect(await contentsOf(log)).toEqual(range(0, 10));
  }));

test(
  "a recorder that closes leaves no appended items behind, which a dropped log would get back",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster, node) => {
      const feed = (await viewer(cluster)).streams.produce(Numbers);
      const first = await startRecorder(cluster);
      await feed.sendMany([0, 1]);
      await cluster.sleep(100);
      await first.node.close();
      await node.data.drop(log.name);
      await startRecorder(cluster);
      await feed.send(2);
      await cluster.sleep(500);
      expect(await contentsOf(await node.open(numbers()))).toEqual([2]);
    }),
);

test("two recorders on one node fill each other's gaps too", () =>
  withLog({}, async (log, cluster) => {
    const { node } = await startRecorder(cluster, (value) => value === 1 || value === 4);
    const schema = z.number().refine((value) => value !== 2);
    node.streams.record(Numbers, await node.open(numbers({ schema })), { unknownFields: "drop" });
    await (await startRun(cluster)).sendMany(range(1, 6));
    await cluster.sleep(1_000);
    expect(await contentsOf(log)).toEqual(range(0, 6));
  }));

test(
  "only the run waits that a stuck recorder has written, and for five seconds",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster, _node, server) => {
      const stuck = await startRecorder(cluster);
      const { gaps } = await startRecorder(cluster, (value) => value === 1 || value === 3);
      const [feed, otherFeed] = [await startRun(cluster), await startFeed(cluster)];
      using _stall = cluster.memory.stall(stuck.node.peer, server.peer);
      await feed.sendMany([1, 2, 3, 4]);
      await cluster.sleep(500);
      await otherFeed.send(100);
      await cluster.sleep(4_000);
      expect([await contentsOf(log), gaps]).toEqual([[0, 100], []]);
      await cluster.sleep(1_200);
      // The second gap does not wait for the same recorder again.
      expect([await contentsOf(log), gaps]).toEqual([
        [0, 100, -1, 2, -1, 4],
        [1, 1],
      ]);
    }),
);

test("a wait ends early when 16 MiB are waiting", { tags: "slow" }, () =>
  withLog({}, async (_log, cluster, reader) => {
    const Pages = defineStream("pages", { schema: z.string() });
    const Log = defineEventLog("pages", { schema: z.string().min(1) });
    const [paused, node, source] = [
      await viewer(cluster),
      await viewer(cluster),
      await viewer(cluster),
    ];
    for (const one of [paused, node])
      one.streams.record(Pages, await one.open(Log), { unknownFields: "drop" });
    const producer = source.streams.produce(Pages, {
      lag: { policy: "drop-oldest", maxBytes: 2 ** 26 },
    });
    await cluster.sleep(1_000);
    await producer.send("first");
    await cluster.sleep(500);
    cluster.pause(paused);
    const log = await reader.open(Log);
    const send = async (pages: number) => {
      for (const _ of range(0, pages)) await producer.send("x".repeat(2 ** 18));
      await cluster.sleep(1_500);
    };
    await producer.send("");
    await send(62);
    expect(await log.status()).toMatchObject({ nextOffset: 1, missingItems: 0 });
    await send(3);
    expect(await log.status()).toMatchObject({ nextOffset: 66, missingItems: 1 });
    cluster.resume(paused);
  }),
);

test("items before a run's first recorded item are reported but not counted, and a missing end is counted", () =>
  withLog({}, async (log, cluster) => {
    const { gaps } = await startRecorder(
      cluster,
      (value) => value < 2 || value === 4 || value === 5,
    );
    const feed = await startFeed(cluster);
    for (const values of [
      [0, 1, 2],
      [3, 4, 5],
    ]) {
      await feed.sendMany(values);
      await cluster.sleep(500);
    }
    expect([await contentsOf(log), gaps]).toEqual([
      [2, 3],
      [2, 2],
    ]);
    expect((await log.status()).missingItems).toBe(2);
    await feed.send(6);
    await cluster.sleep(500);
    expect(await contentsOf(log)).toEqual([2, 3, -2, 6]);
    expect((await log.status()).missingItems).toBe(2);
  }));

test(
  "a counted loss is a problem for five minutes, unless the recorder has an onGap",
  { tags: "slow" },
  () =>
    withLog({}, async (_log, cluster) => {
      const { node } = await startRecorder(cluster, (value) => value === 1, { onGap: undefined });
      const told = await viewer(cluster);
      const schema = z.number().refine((value) => value !== 1);
      told.streams.record(Numbers, await told.open(defineEventLog("other", { schema })), {
        unknownFields: "drop",
        onGap: () => {},
      });
      await (await startFeed(cluster)).sendMany([0, 1, 2]);
      await cluster.sleep(295_000);
      expect(node.status.value.problems).toMatchObject([
        { name: "recorder.items-missing", facts: { stream: "numbers", log: "events" } },
      ]);
      expect(told.status.value.problems).toEqual([]);
      await cluster.sleep(10_000);
      expect(node.status.value.problems).toEqual([]);
    }),
);

test("items of several producers are written in the order in which they arrived, with their ids", () =>
  withLog({}, async (log, cluster, _node, server) => {
    await startRecorder(cluster);
    const feeds = [await startFeed(cluster), await startFeed(cluster)];
    cluster.pause(server);
    for (const value of range(0, 10)) {
      await feeds[value % 2]?.send(value);
      await cluster.sleep(50);
    }
    cluster.resume(server);
    await cluster.sleep(1_000);
    const events = await eventsOf(log);
    expect(events.map(({ value }) => value)).toEqual(range(0, 10));
    expect(events.map(({ id }) => id?.slice(65))).toEqual(
      range(0, 10).map((value) => `${feeds[value % 2]?.position.incarnation}:${value >> 1}`),
    );
  }));

test("a run that waits holds up no item that just fills a round", () =>
  withLog({}, async (_log, cluster, reader) => {
    const Pages = defineStream("pages", { schema: z.string() });
    const Log = defineEventLog("pages", { schema: z.string().min(1) });
    const [paused, node] = [await viewer(cluster), await viewer(cluster)];
    for (const one of [paused, node])
      one.streams.record(Pages, await one.open(Log), { unknownFields: "drop" });
    const waiting = (await viewer(cluster)).streams.produce(Pages);
    const other = (await viewer(cluster)).streams.produce(Pages);
    await cluster.sleep(1_000);
    await waiting.send("first");
    await cluster.sleep(500);
    cluster.pause(paused);
    await waiting.send("");
    await cluster.sleep(100);
    // It fits into 256 KiB only without the name of its run.
    await other.send("x".repeat(2 ** 18 - 100));
    await cluster.sleep(1_000);
    const status = await (await reader.open(Log)).status();
    cluster.resume(paused);
    expect(status).toMatchObject({ nextOffset: 2, missingItems: 0 });
  }));
