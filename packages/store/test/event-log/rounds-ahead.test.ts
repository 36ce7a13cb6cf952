// A distant recorder sends rounds before the earlier ones are answered.
import { defineStream } from "@mosaik/streams";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, type EventLog } from "../../src/replay/event-log/index.ts";
import { type Cluster, inCluster, leaderOf } from "../cluster.ts";
import { viewer } from "../view/setup.ts";
import { range } from "./setup.ts";

const schema = z.object({ n: z.number(), text: z.string() });
const Items = defineStream("items", { schema });
const Log = defineEventLog("items", { schema });
const Ballast = defineEventLog("ballast", { schema });
const roundTripMs = 100;

/** By default, four items fill a round. */
const item = (n: number, bytes = 60_000) => ({ n, text: "x".repeat(bytes) });

function farApart(run: (cluster: Cluster) => Promise<void>): Promise<void> {
  return inCluster(run, { latencyMs: [roundTripMs / 2, roundTripMs / 2] });
}

async function startRecorder(cluster: Cluster, definition = Log) {
  const node = await viewer(cluster);
  const log = await node.open(definition);
  const gaps: (number | undefined)[] = [];
  const recorder = node.streams.record(Items, log, {
    unknownFields: "drop",
    onGap: ({ count }) => gaps.push(count),
  });
  return { node, log, gaps, recorder };
}

/** Starts a recorder with a producer on its own node. */
async function startRecording(cluster: Cluster, definition = Log) {
  const recording = await startRecorder(cluster, definition);
  const producer = recording.node.streams.produce(Items);
  await cluster.sleep(3_000);
  const send = async (numbers: number[], bytes?: number): Promise<void> => {
    for (const n of numbers) await producer.send(item(n, bytes));
  };
  return { ...recording, send };
}

async function untilOffset(cluster: Cluster, log: EventLog<z.infer<typeof schema>>, end: number) {
  while ((await log.status()).nextOffset < end) await cluster.sleep(10);
}

async function numbersOf(log: EventLog<z.infer<typeof schema>>): Promise<number[]> {
  const numbers = [];
  for await (const { value } of log.read({ follow: false })) numbers.push(value.n);
  return numbers;
}

test.each([1, 2])(
  "%i recorders write 60 rounds in fewer than 20 round trips",
  { tags: "slow" },
  (recorders) =>
    farApart(async (cluster) => {
      const log = await (await cluster.dataNode({ founders: 1 })).open(Log);
      if (recorders > 1) await startRecorder(cluster);
      const { send, gaps } = await startRecording(cluster);
      const startMs = cluster.world.elapsedMs;
      await send(range(0, 240));
      await untilOffset(cluster, log, 240);
      expect(cluster.world.elapsedMs - startMs).toBeLessThan(20 * roundTripMs);
      expect([await numbersOf(log), gaps]).toEqual([range(0, 240), []]);
    }),
);

test(
  "a round that fits does not skip the items of an earlier one that a full space has refused",
  { tags: "slow" },
  () =>
    farApart(async (cluster) => {
      const server = await cluster.dataNode({ founders: 1, quotaBytes: 7_200_000 });
      const [log, ballast] = [await server.open(Log), await server.open(Ballast)];
      await ballast.appendMany(range(0, 4).map((n) => ({ value: item(n, 500_000) })));
      const { send, gaps } = await startRecording(cluster);
      await send(range(0, 80));
      await send([80], 500_000);
      await send(range(81, 90));
      await cluster.sleep(5_000);
      expect(await numbersOf(log)).toEqual(range(0, 80));
      await server.data.drop(ballast.name);
      await untilOffset(cluster, log, 90);
      expect([await numbersOf(log), gaps]).toEqual([range(0, 90), []]);
    }),
);

test("a gap between rounds ahead is reported once", { tags: "slow" }, () =>
  farApart(async (cluster) => {
    const log = await (await cluster.dataNode({ founders: 1 })).open(Log);
    const picky = defineEventLog("items", { schema: schema.refine(({ n }) => n !== 50) });
    const { send, gaps } = await startRecording(cluster, picky);
    await send(range(0, 100));
    await untilOffset(cluster, log, 99);
    expect([await numbersOf(log), gaps]).toEqual([[...range(0, 50), ...range(51, 100)], [1]]);
  }),
);

test("a recorder that closes first appends the rounds that are under way", () =>
  farApart(async (cluster) => {
    const log = await (await cluster.dataNode({ founders: 1 })).open(Log);
    const { send, recorder } = await startRecording(cluster);
    await send(range(0, 100));
    await recorder.close();
    expect((await log.status()).nextOffset).toBe(100);
  }));

test.each([
  { what: "a failover", outageMs: 0 },
  { what: "an outage in which they time out", outageMs: 40_000 },
])("rounds ahead lose no item in $what", { tags: "slow" }, ({ outageMs }) =>
  farApart(async (cluster) => {
    const servers = await cluster.dataNodes();
    const { send, log, gaps } = await startRecording(cluster);
    const sending = send(range(0, 160));
    await untilOffset(cluster, log, 20);
    const leader = leaderOf(servers);
    const others = servers.filter((server) => server !== leader);
    cluster.kill(leader);
    await Promise.all(others.map((server) => outageMs > 0 && cluster.block(server, outageMs)));
    await sending;
    await untilOffset(cluster, log, 160);
    expect([await numbersOf(log), gaps]).toEqual([range(0, 160), []]);
  }),
);
