import { defineStream, type StreamGap } from "@mosaik/streams";
import { expect, test } from "vitest";
import { z } from "zod";
import {
  defineEventLog,
  type EventLog,
  type LoggedEvent,
} from "../../src/replay/event-log/index.ts";
import type { Cluster } from "../cluster.ts";
import { viewer } from "../view/setup.ts";
import { type NumberOptions, numbers, range, withLog } from "./setup.ts";

const Numbers = defineStream("numbers", { schema: z.number(), partitionBy: (value) => value % 2 });

async function startRecorder(cluster: Cluster, options: NumberOptions = {}) {
  const node = await viewer(cluster);
  const gaps: StreamGap["count"][] = [];
  const onGap = ({ count }: StreamGap) => gaps.push(count);
  node.streams.record(Numbers, await node.open(numbers(options)), { unknownFields: "drop", onGap });
  return { node, gaps };
}

async function eventsOf<Value>(log: EventLog<Value>): Promise<LoggedEvent<Value>[]> {
  const events: LoggedEvent<Value>[] = [];
  for await (const event of log.read({ follow: false })) events.push(event);
  return events;
}

async function valuesOf(log: EventLog<number>): Promise<number[]> {
  return (await eventsOf(log)).map(({ value }) => value);
}

test(
  "two recorders append each item once, in its producer's order and with its key",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const recorders = [await startRecorder(cluster), await startRecorder(cluster)];
      const sources = [await viewer(cluster), await viewer(cluster)];
      await Promise.all(
        sources.map(async (node, at) => {
          const producer = node.streams.produce(Numbers, { recent: {} });
          for (const value of range(at * 1_000, at * 1_000 + 1_000)) {
            await producer.send(value);
            if (value % 10 === 0) await cluster.sleep(2);
          }
        }),
      );
      await cluster.sleep(2_000);
      const events = await eventsOf(log);
      const values = events.map(({ value }) => value);
      expect(values.filter((value) => value < 1_000)).toEqual(range(0, 1_000));
      expect(values.filter((value) => value >= 1_000)).toEqual(range(1_000, 2_000));
      expect(events.every(({ key, value }) => key === `${value % 2}`)).toBe(true);
      expect(recorders.flatMap(({ gaps }) => gaps)).toEqual([]);
    }),
);

test(
  "a recorder that starts after the duplicate window repeats nothing, and reports only the real gap",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const options = { duplicateWindowMs: 1_000 };
      const limits = { recent: { items: 4 }, lag: { maxItems: 4 } };
      const producer = (await viewer(cluster)).streams.produce(Numbers, limits);
      const recordOnce = async (values: number[]) => {
        for (const value of values) await producer.send(value);
        await cluster.sleep(5_000);
        const { node, gaps } = await startRecorder(cluster, options);
        await cluster.sleep(2_000);
        await node.close();
        return gaps;
      };
      expect(await recordOnce(range(0, 4))).toEqual([]);
      expect(await recordOnce(range(4, 6))).toEqual([]);
      expect(await recordOnce(range(6, 13))).toEqual([3]);
      expect(await valuesOf(log)).toEqual([...range(0, 6), ...range(9, 13)]);
    }),
);

test("the items of a producer's next run are recorded although their numbers repeat", () =>
  withLog({}, async (log, cluster) => {
    await startRecorder(cluster);
    const source = await viewer(cluster);
    for (const values of [
      [1, 2],
      [3, 4, 5],
    ]) {
      await using producer = source.streams.produce(Numbers);
      for (const value of values) await producer.send(value);
    }
    await cluster.sleep(2_000);
    expect(await valuesOf(log)).toEqual([1, 2, 3, 4, 5]);
  }));

test("an item that the log does not accept is a gap, which is reported once", () =>
  withLog({}, async (log, cluster) => {
    const { node, gaps } = await startRecorder(cluster, { schema: z.number().positive() });
    const producer = node.streams.produce(Numbers);
    for (const value of [1, -1, 2]) {
      await producer.send(value);
      await cluster.sleep(500);
    }
    expect([await valuesOf(log), gaps]).toEqual([[1, 2], [1]]);
  }));

test(
  "while the data nodes are away, a recorder slows its producer down and loses nothing",
  { tags: "slow" },
  () =>
    withLog({}, async (_log, cluster, _node, server) => {
      const [node, source] = [await viewer(cluster), await viewer(cluster)];
      const Pages = defineStream("pages", { schema: z.string() });
      const log = await node.open(defineEventLog("pages", { schema: z.string() }));
      node.streams.record(Pages, log, { unknownFields: "drop" });
      const producer = source.streams.produce(Pages, { lag: { policy: "wait", maxItems: 4 } });
      await server.close();
      let sent = 0;
      const sending = (async () => {
        for (; sent < 100; sent++) await producer.send(`${sent}`.padEnd(100_000));
      })();
      await cluster.sleep(30_000);
      expect(sent).toBeLessThan(60);
      expect(node.status.value.problems).toContainEqual(
        expect.objectContaining({ name: "recorder.stalled" }),
      );
      await cluster.restart(server);
      await sending;
      await cluster.sleep(20_000);
      expect((await eventsOf(log)).map(({ value }) => Number(value))).toEqual(range(0, 100));
      expect(node.status.value.problems).toEqual([]);
    }),
);

test("a closing node records what its own producer has sent", () =>
  withLog({}, async (log, cluster) => {
    const { node } = await startRecorder(cluster);
    const producer = node.streams.produce(Numbers, { recent: {} });
    for (const value of range(0, 500)) await producer.send(value);
    await node.close();
    expect(await valuesOf(log)).toEqual(range(0, 500));
  }));

test(
  "a log that a recorder creates again after it was dropped has its retention",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const { node } = await startRecorder(cluster, { retain: { forMs: 1_000 } });
      await node.data.drop("events");
      await node.streams.produce(Numbers).send(1);
      await cluster.sleep(5_000);
      expect(await log.status()).toMatchObject({ firstOffset: 1, nextOffset: 1 });
    }),
);
