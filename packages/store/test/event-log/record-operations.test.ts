// The writes of recorders and the reads of their blocks, as the clients of both levels use them.
import { layout } from "@mosaik/primitives/internal";
import { defineStream } from "@mosaik/streams";
import { expect, test } from "vitest";
import { z } from "zod";
import { encodeKey } from "../../src/engine/encoding/key-format.ts";
import { call } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { EventFormat } from "../../src/replay/event-log/event-format.ts";
import type { EventLog } from "../../src/replay/event-log/index.ts";
import { blockLayout, decodeBlock } from "../../src/replay/event-log/operations/blocks.ts";
import { readEvents } from "../../src/replay/event-log/operations/log-operations.ts";
import {
  recordEvents,
  recordRound,
} from "../../src/replay/event-log/operations/record-operations.ts";
import { builtInKinds } from "../../src/server/kinds.ts";
import { type Client, inCluster } from "../cluster.ts";
import { viewer } from "../view/setup.ts";
import { numbers, range, withLog } from "./setup.ts";

const format = new EventFormat("events", z.number(), undefined);

function writeRound(
  node: Client,
  stream: string,
  run: string,
  sequence: number,
  values: number[],
  number = sequence,
) {
  const events = values.map((value) => format.newEvent(value, undefined));
  const round = { stream, slot: 0, number, others: [], runs: [{ name: run, lacks: [] }] };
  return node.data.client.run(
    call(numbers(), recordRound, { ...round, series: [{ run: 0, sequence, events }] }),
  );
}

function writeAsOldRecorder(node: Client, run: string, sequence: number, values: number[]) {
  const events = values.map((value, at) =>
    format.newEvent(value, { id: `${run}:${sequence + at}` }),
  );
  return node.data.client.run(
    call(numbers(), recordEvents, { source: encodeKey(run), sequence, events }),
  );
}

async function contentsOf(log: EventLog<number>) {
  const events = [];
  for await (const { id, value, missingBefore } of log.read({ follow: false }))
    events.push([id, value, missingBefore]);
  return events;
}

test("two streams whose runs have the same name are both recorded", () =>
  withLog({}, async (log, _cluster, node) => {
    await writeRound(node, "a", "run", 0, [1, 2]);
    await writeRound(node, "b", "run", 0, [3]);
    expect((await contentsOf(log)).map(([, value]) => value)).toEqual([1, 2, 3]);
  }));

test("old and new recorders share the mark of a run, whichever begins", () =>
  withLog({}, async (log, _cluster, node) => {
    await writeAsOldRecorder(node, "run", 0, [0, 1]);
    await writeRound(node, "a", "run", 0, [0, 1, 2]);
    await writeAsOldRecorder(node, "run", 2, [2, 3]);
    expect(await writeAsOldRecorder(node, "run", 6, [6])).toEqual({ missed: 2, isNewGap: true });
    await writeRound(node, "a", "run", 3, [3, 4, 5, 6, 7]);
    expect(await contentsOf(log)).toEqual(
      [0, 1, 2, 3, 6, 7].map((n) => [`run:${n}`, n, n === 6 ? 2 : 0]),
    );
  }));

test("a repeated round appends nothing, and tells again what it has skipped", () =>
  withLog({}, async (log, _cluster, node) => {
    await writeRound(node, "a", "run", 0, [0]);
    const outcome = [{ next: 4, isRefused: false, skipped: { items: 2, missing: 2 } }];
    expect(await writeRound(node, "a", "run", 3, [3])).toEqual(outcome);
    expect(await writeRound(node, "a", "run", 3, [3])).toEqual(outcome);
    expect(await writeRound(node, "a", "run", 4, [4])).toMatchObject([{ skipped: { items: 0 } }]);
    expect(await log.status()).toMatchObject({ nextOffset: 3, missingItems: 2 });
  }));

test("the total of missing items stops at the largest safe integer, and fails no write", () =>
  withLog({}, async (log, _cluster, node) => {
    for (const run of ["a", "b", "c"]) {
      await writeRound(node, "a", run, 0, [0]);
      await writeRound(node, "a", run, 2 ** 52, [1]);
    }
    expect(await log.status()).toMatchObject({
      nextOffset: 6,
      missingItems: Number.MAX_SAFE_INTEGER,
    });
  }));

test("an old reader gets recorded events with their ids, in pages of the usual size", () =>
  withLog({}, async (_log, _cluster, node) => {
    const run = "r".repeat(128);
    await writeRound(node, "a", run, 0, range(0, 8_000));
    const { blocks } = await node.data.client.run(
      call(numbers(), readEvents, { start: { kind: "first" }, scale: 1 }),
    );
    const events = blocks.entries.flatMap(
      ([, { value }]) => layout.decode(blockLayout, value).events,
    );
    expect(events.length).toBeGreaterThan(1_000);
    expect(events.length).toBeLessThan(2_500);
    expect(events.map(({ id }) => id)).toEqual(
      range(0, events.length).map((n) => encodeKey(`${run}:${n}`)),
    );
  }));

test("a block of a later release is refused", () => {
  const start = layout.encode(blockLayout, { atMs: 0, firstOffset: 7, events: [] });
  expect(() => decodeBlock(Uint8Array.of(...start, 3))).toThrow(
    expect.objectContaining({ code: "INCOMPATIBLE" }),
  );
});

test("a run that was begun at level 1 is continued at level 2", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const server = await cluster.dataNode({ founders: 1, registry: new Registry(builtInKinds, 1) });
    const [node, source] = [await viewer(cluster), await viewer(cluster)];
    const Numbers = defineStream("numbers", { schema: z.number() });
    const log = await node.open(numbers({ schema: z.number().refine((n) => n % 1_000 !== 500) }));
    const gaps: unknown[] = [];
    const recorder = node.streams.record(Numbers, log, {
      unknownFields: "drop",
      onGap: ({ count }) => gaps.push(count),
    });
    const producer = source.streams.produce(Numbers, { recent: { items: 2_000 } });
    await producer.sendMany(range(0, 1_000));
    await cluster.sleep(2_000);
    await recorder.close();
    expect([gaps, await log.status()]).toMatchObject([[1], { nextOffset: 999, missingItems: 0 }]);

    await server.close();
    await cluster.restart(server, {}, { registry: new Registry(builtInKinds, 2) });
    await cluster.sleep(15_000);
    await producer.sendMany(range(1_000, 2_000));
    node.streams.record(Numbers, log, { unknownFields: "drop" });
    await cluster.sleep(2_000);
    const run = `${source.peer}:${producer.position.incarnation}`;
    expect(await contentsOf(log)).toEqual(
      range(0, 2_000)
        .filter((n) => n % 1_000 !== 500)
        .map((n) => [`${run}:${n}`, n, n === 1_501 ? 1 : 0]),
    );
  }),
);

test("at level 1, many consumer groups do not stall interleaved feeds", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const server = await cluster.dataNode({ founders: 1, registry: new Registry(builtInKinds, 1) });
    const node = await viewer(cluster);
    const Numbers = defineStream("numbers", { schema: z.number() });
    const log = await node.open(numbers());
    for (const group of range(0, 100)) log.work(`g${group}`, () => {}, { concurrency: 32 });
    node.streams.record(Numbers, log, { unknownFields: "drop" });
    const feeds = [await viewer(cluster), await viewer(cluster)].map(({ streams }) =>
      streams.produce(Numbers),
    );
    await cluster.sleep(2_000);
    // All items but the first share a round, in which no two neighbours belong to one run.
    cluster.pause(server);
    for (const value of range(0, 257)) {
      await feeds[value % 2]?.send(value);
      await cluster.sleep(4);
    }
    cluster.resume(server);
    await cluster.sleep(3_000);
    expect((await contentsOf(log)).map(([, value]) => value)).toEqual(range(0, 257));
  }),
);
