import { createLogger } from "@mosaik/primitives";
import { describe, expect, test } from "vitest";
import { type Client, inCluster, leaderOf } from "../../../../test/cluster.ts";
import { call, getEntry, removeSchedule } from "../../../index.ts";
import { leasesCollection } from "../../../lock/lease-operations.ts";
import { queueKeys } from "../../queue/operations/queue-keys.ts";
import { fireSchedule } from "../firing-operations.ts";
import { type ScheduledJob, scheduleKey, schedulesCollection } from "../operations.ts";
import { putSchedule } from "../schedule-records.ts";

const ticks = { name: "ticks", kind: "queue", codec: "raw" };
const tick: ScheduledJob = { queue: ticks, value: Uint8Array.of(1), priority: 0 };
const everySecond = ({ data }: Client, job = tick) =>
  putSchedule(data.client, { name: "tick", cron: "* * * * * *", job });

/** Counts the writes that add a job. Each of them stores the head, even if the id of its job is taken. */
function countTicks({ data }: Client): { count: number } {
  const counter = { count: 0 };
  data.client.subscribe(
    ticks,
    { prefix: queueKeys.head },
    {
      changes: (changes) => {
        counter.count += changes.filter(({ kind }) => kind === "put").length;
      },
      resync: () => expect.unreachable(),
      failed: () => {},
    },
  );
  return counter;
}

describe("a schedule of a queue", () => {
  test("fires each time once without its client, while clocks jump and the leader is killed", () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes();
      const [author, watcher] = [await cluster.client(), await cluster.client()];
      const counter = countTicks(watcher);
      await Promise.all([watcher.data.list(), everySecond(author)]);
      const [{ next: first } = expect.unreachable()] = await author.schedule.list();
      await cluster.sleep(2_000);
      await everySecond(author);
      await author.close();
      const { clock } = leaderOf(servers);
      clock.step(365 * 86_400_000);
      await cluster.sleep(3_000);
      clock.step(-365 * 86_400_000);
      await cluster.sleep(3_000);
      cluster.kill(leaderOf(servers));
      await cluster.sleep(6_500 - (cluster.world.clock().now() % 1_000));
      const lastMs = cluster.world.clock().now() - 500;
      expect(await watcher.schedule.list()).toMatchObject([
        { queue: "ticks", last: new Date(lastMs) },
      ]);
      expect(counter.count).toBe((lastMs - Number(first)) / 1_000 + 1);
    }));

  test("goes on after a restart of a sole data node whose clock was a year ahead", () =>
    inCluster(async (cluster) => {
      const before = await cluster.dataNode({ founders: "this-node" });
      await everySecond(before);
      before.clock.step(365 * 86_400_000);
      await cluster.sleep(3_000);
      await before.close();
      const counter = countTicks(await cluster.restart(before, { seededWith: "none" }));
      await cluster.until(() => counter.count === 2, 3_000);
    }));

  test.each([
    ["is removed", ({ data }: Client) => removeSchedule(data.client, ticks, "tick")],
    ["loses its queue", ({ data }: Client) => data.drop("ticks")],
  ])("ends when it %s", (_how, end) =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      await everySecond(node);
      expect(await end(node)).toBe(true);
      await cluster.sleep(3_000);
      expect(await node.data.client.run(call(ticks, getEntry, queueKeys.head))).toBeUndefined();
      expect(await node.schedule.list()).toEqual([]);
    }),
  );

  test("skips a time at which its job is refused, with a warning", () =>
    inCluster(async (cluster) => {
      const warnings: string[] = [];
      const log = createLogger(
        (level, _name, text) => void (level === "warn" && warnings.push(text)),
      );
      const node = await cluster.dataNode({ founders: "this-node" }, { log });
      await everySecond(node, { ...tick, capacity: 0 });
      await cluster.sleep(2_500);
      const warning = expect.stringMatching(
        /"tick" of the queue "ticks" skips .* the queue is full/,
      );
      expect(warnings).toEqual([warning, warning]);
      expect(await node.schedule.list()).toMatchObject([{ last: undefined }]);
    }));

  test("gives a client no powers of a data node, and checks the job at once", () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      const notAllowed = { code: "NOT_ALLOWED" };
      const invalid = { code: "INVALID_VALUE" };
      for (const queue of [leasesCollection, { ...leasesCollection, kind: "queue" }])
        await expect(everySecond(node, { ...tick, queue })).rejects.toMatchObject(invalid);
      const fire = { key: scheduleKey("ticks", "tick"), version: 1, atMs: 1 };
      await expect(
        node.data.client.run(call(schedulesCollection, fireSchedule, fire)),
      ).rejects.toMatchObject(notAllowed);
      await expect(everySecond(node, { ...tick, priority: 0.5 })).rejects.toMatchObject(invalid);
      expect(await node.schedule.list()).toEqual([]);
    }));
});
