import { createLogger } from "@mosaik/primitives";
import * as v from "valibot";
import { describe, expect, test } from "vitest";
import { countEntries } from "../../../src/engine/common-operations.ts";
import { leasesCollection } from "../../../src/engine/lock/lease-operations.ts";
import { call, getEntry } from "../../../src/internal.ts";
import { defineQueue } from "../../../src/jobs/index.ts";
import { queueKeys } from "../../../src/jobs/queue/operations/records/queue-keys.ts";
import { fireSchedule } from "../../../src/jobs/schedule/firing-operations.ts";
import { storeSchedule } from "../../../src/jobs/schedule/operations.ts";
import {
  type ScheduledJob,
  scheduleId,
  schedulesCollection,
} from "../../../src/jobs/schedule/record-operations.ts";
import { putSchedule, removeSchedule } from "../../../src/jobs/schedule/schedule-records.ts";
import { type Client, inCluster, leaderOf } from "../../cluster.ts";
import { collect } from "../setup.ts";

const ticks = { name: "ticks", kind: "queue", codec: "raw", space: "default" };
const tick: ScheduledJob & { queue: typeof ticks } = {
  queue: ticks,
  value: Uint8Array.of(1),
  priority: 0,
  overlap: "allow",
};
const numbers = (name: string) => defineQueue(name, { schema: v.number() });
const everySecond = ({ data }: Client, job = tick) =>
  putSchedule(data.client, { name: "tick", times: "* * * * * *", job });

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
  test(
    "fires each time once without its client, while clocks jump and the leader is killed",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const servers = await cluster.dataNodes();
        const [author, watcher] = [await cluster.client(), await cluster.client()];
        const counter = countTicks(watcher);
        await Promise.all([watcher.data.list(), everySecond(author)]);
        const [{ nextAt: first } = expect.unreachable()] = await collect(author.schedule.list());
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
        expect(await collect(watcher.schedule.list())).toMatchObject([
          { queue: "ticks", lastAt: new Date(lastMs) },
        ]);
        expect(counter.count).toBe((lastMs - Number(first)) / 1_000 + 1);
      }),
  );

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
    ["loses its queue", async ({ data }: Client) => (await data.drop("ticks")) !== undefined],
  ])("ends when it %s", (_how, end) =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      await everySecond(node);
      expect(await end(node)).toBe(true);
      await cluster.sleep(3_000);
      expect(await node.data.client.run(call(ticks, getEntry, queueKeys.head))).toBeUndefined();
      expect(await collect(node.schedule.list())).toEqual([]);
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
      expect(warnings.join()).not.toContain("mosaik/schedules");
      expect(await collect(node.schedule.list())).toMatchObject([{ lastAt: undefined }]);
      await cluster.sleep(35_000);
      expect(warnings).toHaveLength(23); // the first twenty, and one for every ten seconds
    }));

  test("neither piles up nor overlaps, and tells the handler its time", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      const queue = await node.open(numbers("syncs"));
      await queue.schedule("sync", { everyMs: 2_000 }, 1);
      await cluster.sleep(7_500 - (node.clock.now() % 60_000));
      expect(await queue.counts()).toMatchObject({ waiting: 1 });
      const seconds: unknown[] = [];
      queue.work(
        async (_, { scheduledAt }) => {
          seconds.push(scheduledAt?.getUTCSeconds());
          await cluster.sleep(3_000);
        },
        { concurrency: 4 },
      );
      await cluster.sleep(10_000);
      expect(seconds).toEqual([2, 12, 16]);
    }),
  );

  test("owns its ids, in its own queue only", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      const [queue, other] = [
        await node.open(numbers("audits")),
        await node.open(numbers("other")),
      ];
      const id = "audit@2026-01-01T00:00:05.000Z";
      await queue.add(0, { id, delayMs: 1e9 });
      await queue.schedule("audit", { everyMs: 5_000 }, 1);
      await expect(queue.add(0, { id: id.replace("05", "10") })).rejects.toThrow(
        'belongs to the schedule "audit"',
      );
      await other.add(0, { id });
      await cluster.sleep(6_000);
      expect(await queue.get(id)).toMatchObject({ state: "waiting", value: 1 });
    }),
  );

  test(
    "is one of many, which are listed, run and dropped in batches and hold up no other queue",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const node = await cluster.dataNode({ founders: "this-node" });
        const [many, other] = [await node.open(numbers("many")), await node.open(numbers("other"))];
        const names = Array.from({ length: 300 }, (_, at) => String(100 + at));
        const times = { everyMs: 5_000 };
        await Promise.all(names.map((name) => many.schedule(name, times, 1)));
        await other.schedule("lone", times, 1);
        expect((await collect(many.schedules())).map(({ name }) => name)).toEqual(names);
        await cluster.sleep(6_000);
        const jobs = await collect(many.jobs("waiting"));
        const [lone = expect.unreachable()] = await collect(other.jobs("waiting"));
        expect(jobs).toHaveLength(300);
        expect(jobs.filter(({ version }) => version < lone.version).length).toBeLessThanOrEqual(64);

        await node.data.drop("other");
        await node.data.drop("many");
        await many.schedule("399", times, 2);
        expect(await collect(node.schedule.list())).toMatchObject([
          { name: "399", lastAt: undefined },
        ]);
        await cluster.sleep(5_000);
        expect(await collect(many.jobs("waiting"))).toMatchObject([{ value: 2 }]);
        await many.unschedule("399");
        expect(
          await node.data.client.run(
            call({ ...schedulesCollection, space: "default" }, countEntries, null),
          ),
        ).toBe(0);
      }),
  );

  test("that the leader cannot evaluate is reported once, and holds up no other", () =>
    inCluster(async (cluster) => {
      const errors: string[] = [];
      const log = createLogger(
        (level, _name, text) => void (level === "error" && errors.push(text)),
      );
      const node = await cluster.dataNode({ founders: "this-node" }, { log });
      const terms = { name: "bad", times: "@daily", timeZone: "Atlantis", missed: "once" } as const;
      await node.data.client.run(
        call({ ...schedulesCollection, space: "default" }, storeSchedule, {
          terms,
          job: tick,
          known: null,
        }),
      );
      const counter = countTicks(node);
      await everySecond(node);
      await cluster.until(() => counter.count === 3, 4_000);
      expect(errors).toEqual([expect.stringContaining("cannot work out its times")]);
    }));

  test("gives a client no powers of a data node, and checks the job at once", () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      const notAllowed = { code: "NOT_ALLOWED" };
      const invalid = { code: "INVALID_VALUE" };
      for (const queue of [leasesCollection, { ...leasesCollection, kind: "queue" }])
        await expect(
          everySecond(node, { ...tick, queue: { ...queue, space: "default" } }),
        ).rejects.toMatchObject(invalid);
      const progress = { doneMs: 1, nextMs: 2, lastMs: 1, attempts: 0 };
      const fire = { id: scheduleId("ticks", "tick"), version: 1, progress };
      await expect(
        node.data.client.run(
          call({ ...schedulesCollection, space: "default" }, fireSchedule, fire),
        ),
      ).rejects.toMatchObject(notAllowed);
      await expect(everySecond(node, { ...tick, priority: 0.5 })).rejects.toMatchObject(invalid);
      expect(await collect(node.schedule.list())).toEqual([]);
    }));
});
