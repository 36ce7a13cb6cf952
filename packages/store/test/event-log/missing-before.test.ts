import { PermanentError } from "@mosaik/primitives";
import { expect, test } from "vitest";
import type { EventRun } from "../../src/replay/event-log/index.ts";
import { all } from "../clients.ts";
import { lost, startLossyRecording } from "./lossy-recording.ts";
import { range, untilDone, withLog } from "./setup.ts";

test("a handler learns how many items are missing before its event, which is no gap of its group", () =>
  withLog({}, async (log, cluster) => {
    const runs: number[][] = [];
    log.work("g", (value, run) => void runs.push([value, run.missingBefore]));
    const feed = await startLossyRecording(cluster);
    for (const values of [[1], [lost, lost, 2], [3]]) await feed.send(...values);
    await log.append(4);
    await untilDone(log, cluster);
    expect(runs).toEqual([
      [1, 0],
      [2, 2],
      [3, 0],
      [4, 0],
    ]);
    expect(await log.consumerGroup("g").status()).toMatchObject({ missed: 0, deadLetters: 0 });
  }));

test("an event in a batch of its key has its count, also when it fails there and runs again alone", () =>
  withLog({}, async (log, cluster) => {
    const feed = await startLossyRecording(cluster);
    await feed.send(...range(0, 50), lost, ...range(50, 60), lost, lost, ...range(60, 70));
    const runs: { value: number; missingBefore: number; at: number }[] = [];
    const handler = (value: number, { missingBefore, attempt }: EventRun) => {
      runs.push({ value, missingBefore, at: cluster.world.elapsedMs });
      if (value === 50 && attempt === 1) throw new Error("try again");
    };
    log.work("g", handler, { retry: { backoffMs: 10 } });
    await untilDone(log, cluster);
    expect(runs.filter(({ missingBefore }) => missingBefore > 0)).toMatchObject([
      { value: 50, missingBefore: 1 },
      { value: 50, missingBefore: 1 },
      { value: 60, missingBefore: 2 },
    ]);
    // Only within a batch does an event follow another without a round trip.
    expect(runs[50]?.at).toBe(runs[49]?.at);
  }));

test.each(["retry", "fail"] as const)(
  "a dead letter keeps the count after the retention has removed its event, with interrupted: %s",
  (interrupted) => {
    const options = { retain: { forMs: 3_000 } };
    return withLog(options, async (log, cluster) => {
      const counts: number[] = [];
      const handler = (value: number, { missingBefore }: EventRun) => {
        if (value === 2 && counts.push(missingBefore) === 1) throw new PermanentError("no card");
      };
      log.work("g", handler, { interrupted });
      await (await startLossyRecording(cluster, options)).send(1, lost, lost, lost, 2);
      await cluster.sleep(5_000);
      expect((await log.status()).firstOffset).toBe(2);
      const group = log.consumerGroup("g");
      expect(await all(group.deadLetters())).toMatchObject([{ value: 2, missingBefore: 3 }]);
      await group.retry([1]);
      await untilDone(log, cluster);
      expect(counts).toEqual([3, 3]);
    });
  },
);

test("an event that is saved from the retention while it waits for its key keeps its count", () => {
  const options = { retain: { forMs: 3_000 } };
  return withLog(options, async (log, cluster) => {
    const runs: number[][] = [];
    const handler = async (value: number, { missingBefore }: EventRun) => {
      if (value === 1) await cluster.sleep(6_000);
      runs.push([value, missingBefore, (await log.status()).firstOffset]);
    };
    log.work("g", handler, { concurrency: 2 });
    await (await startLossyRecording(cluster, options)).send(1, lost, 2);
    await untilDone(log, cluster);
    expect(runs).toEqual([
      [1, 0, 2],
      [2, 1, 2],
    ]);
  });
});
