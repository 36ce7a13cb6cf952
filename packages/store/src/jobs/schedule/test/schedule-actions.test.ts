import { createLogger } from "@mosaik/primitives";
import { describe, expect, test } from "vitest";
import { type Client, inCluster, leaderOf } from "../../../../test/cluster.ts";
import { putEntry } from "../../../engine/entry-operations.ts";
import { type Call, call, getEntry, putSchedule, removeSchedule } from "../../../index.ts";
import { expireLease, leasesCollection } from "../../../lock/lease-operations.ts";
import { fireSchedule, scheduleKey, schedulesCollection } from "../operations.ts";

const ticks = { name: "ticks", kind: "map", codec: "raw" };
const tick = (key = "tick") => call(ticks, putEntry, { key, value: Uint8Array.of(1) });
const everySecond = ({ data }: Client, action: Call = tick()) =>
  putSchedule(data.client, { name: "tick", cron: "* * * * * *", action });

/** Counts the writes to the collection that the action writes to. */
function countTicks({ data }: Client): { count: number } {
  const counter = { count: 0 };
  data.client.subscribe(
    ticks,
    {},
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

describe("a schedule with an action", () => {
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
    ["loses its collection", ({ data }: Client) => data.drop("ticks")],
  ])("ends when it %s", (_how, end) =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      await everySecond(node);
      expect(await end(node)).toBe(true);
      await cluster.sleep(3_000);
      expect(await node.data.client.run(call(ticks, getEntry, "tick"))).toBeUndefined();
      expect(await node.schedule.list()).toEqual([]);
    }),
  );

  test("skips a time at which its action is refused, with a warning", () =>
    inCluster(async (cluster) => {
      const warnings: string[] = [];
      const log = createLogger(
        (level, _name, text) => void (level === "warn" && warnings.push(text)),
      );
      const node = await cluster.dataNode({ founders: "this-node" }, { log });
      await everySecond(node, tick("k".repeat(2_000)));
      await cluster.sleep(2_500);
      const warning = expect.stringMatching(
        /"tick" of the queue "ticks" skips .* the key has 2000 bytes/,
      );
      expect(warnings).toEqual([warning, warning]);
      expect(await node.schedule.list()).toMatchObject([{ last: undefined }]);
    }));

  test("gives a client no powers of a data node, and checks the action at once", () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "this-node" });
      const notAllowed = { code: "NOT_ALLOWED" };
      const expire = call(leasesCollection, expireLease, { id: "other", renewedAt: 1 });
      await expect(everySecond(node, expire)).rejects.toMatchObject(notAllowed);
      const fire = { key: scheduleKey("ticks", "tick"), version: 1, atMs: 1 };
      await expect(
        node.data.client.run(call(schedulesCollection, fireSchedule, fire)),
      ).rejects.toMatchObject(notAllowed);
      await expect(everySecond(node, { ...tick(), input: { key: 7 } })).rejects.toMatchObject({
        code: "INVALID_VALUE",
      });
      expect(await node.schedule.list()).toEqual([]);
    }));
});
