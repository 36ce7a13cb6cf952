import { createLogger } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import { describe, expect, test } from "vitest";
import type { ScheduledRun, ScheduledRunOptions } from "../../../src/index.ts";
import { type Client, type Cluster, inCluster, leaderOf } from "../../cluster.ts";
import { collect } from "../setup.ts";

const everySecond = "* * * * * *";
const hourMs = 3_600_000;

/** Runs a schedule on a node, and adds the time of each run to `times`. */
function follow(node: Client, cron: string, times: number[], options?: ScheduledRunOptions) {
  return node.schedule(
    "report",
    cron,
    ({ scheduledAt }) => void times.push(scheduledAt.getTime()),
    options,
  );
}

/** The distinct distances between consecutive times, in seconds, in the order in which they first occur. */
function gaps(times: readonly number[]): number[] {
  return [...new Set(times.slice(1).map((time, at) => (time - (times[at] ?? 0)) / 1_000))];
}

/** Starts a lone data node whose clock shows a time. */
async function aloneAt(cluster: Cluster, time: string, warnings: string[] = []) {
  const skewMs = Date.parse(time) - cluster.world.clock().now();
  const log = createLogger((level, _name, message) => {
    if (level === "warn" || level === "error") warnings.push(message);
  });
  return cluster.dataNode({ founders: "this-node" }, { skewMs, log });
}

const isoOf = (times: number[]) => times.map((time) => new Date(time).toISOString().slice(0, 19));

describe("node.schedule", () => {
  test(
    "runs each time once through a deploy, a crash of its node and a crash of the leading data node",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const servers = await cluster.dataNodes();
        const times: number[] = [];
        const nodes: Client[] = [];
        for (let started = 0; started < 3; started++) {
          // The clocks of the clients are wrong, which must not matter.
          const node = await cluster.client({ skewMs: (started - 1) * 4_000 });
          nodes.push(node);
          void follow(node, everySecond, times);
          await cluster.sleep(1_300);
        }
        await nodes[0]?.close();
        await cluster.sleep(2_000);
        if (nodes[1] !== undefined) cluster.kill(nodes[1]);
        await cluster.sleep(6_000);
        cluster.kill(leaderOf(servers));
        await cluster.sleep(6_000);
        expect(gaps(times)).toEqual([1]);
        expect(cluster.world.clock().now() - (times.at(-1) ?? 0)).toBeLessThan(1_100);
      }),
  );

  test("continues when two of three data nodes are started again", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes();
      const times: number[] = [];
      // As in a rollout, the schedule is new on one node after the other, and need not wait for the rest.
      for (const server of servers) {
        void follow(server, everySecond, times);
        await cluster.sleep(2_000);
        expect(times).not.toEqual([]);
      }
      for (const server of servers) cluster.kill(server);
      await cluster.sleep(20_000);
      const before = times.length;
      for (const server of servers.slice(1))
        void follow(await cluster.restart(server), everySecond, times);
      await cluster.until(() => times.length > before + 2, 20_000);
      // One run makes up for the times in between.
      expect(gaps(times)).toEqual([1, expect.toSatisfy((seconds: number) => seconds > 20)]);
    }),
  );

  test("does not pile up the times that pass during a slow run", () =>
    inCluster(async (cluster) => {
      const node = await aloneAt(cluster, "2027-01-01T12:00:00Z");
      const times: number[] = [];
      void node.schedule("report", { everyMs: 1_000 }, async ({ scheduledAt }) => {
        if (times.push(scheduledAt.getTime()) === 1) await sleep(node.clock, 5_500);
      });
      await cluster.sleep(10_000);
      expect(gaps(times)).toEqual([5, 1]);
    }));

  test("does not repeat a run that finishes while its node closes", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      await aloneAt(cluster, "2027-01-01T02:59:57Z");
      const events: string[] = [];
      const send = async () => {
        events.push("started");
        await cluster.sleep(1_000);
        events.push("finished");
      };
      const skewMs = Date.parse("2027-01-01T02:59:57Z") - cluster.world.clock().now();
      const [first, second] = [await cluster.client({ skewMs }), await cluster.client({ skewMs })];
      const ended = first.schedule("newsletter", "0 3 * * *", send);
      await cluster.until(() => events.length > 0, 5_000);
      void second.schedule("newsletter", "0 3 * * *", send);
      await first.close();
      await expect(ended).resolves.toBeUndefined();
      await cluster.sleep(6_000);
      expect(events).toEqual(["started", "finished"]);
    }),
  );

  test.each([
    ["retry", [1, 2, 3]],
    ["skip", [1]],
  ] as const)(
    "with interrupted: %s, starts a run that kills its nodes as attempts %j",
    { tags: "slow" },
    (interrupted, expected) =>
      inCluster(async (cluster) => {
        await cluster.dataNode({ founders: "this-node" });
        const at = new Date(cluster.world.clock().now() + 4_000);
        const cron = `${at.getUTCSeconds()} ${at.getUTCMinutes()} * * * *`;
        const runs: ScheduledRun[] = [];
        for (let started = 0; started < 4; started++) {
          const node = await cluster.client();
          const crash = (run: ScheduledRun) => {
            runs.push(run);
            cluster.kill(node);
            return new Promise(() => {});
          };
          void node.schedule("report", cron, crash, { interrupted, leaseMs: 1_000 });
        }
        await cluster.sleep(10_000);
        expect(runs.map(({ attempt }) => attempt)).toEqual(expected);
        expect(new Set(runs.map((run) => run.scheduledAt.getTime())).size).toBe(1);
      }),
  );

  test("repeats a run that throws because it was stopped, and not one that fails", () =>
    inCluster(async (cluster) => {
      const warnings: string[] = [];
      const node = await aloneAt(cluster, "2027-01-01T02:59:59Z", warnings);
      const stop = new AbortController();
      const interrupt = ({ signal }: ScheduledRun) => {
        stop.abort();
        signal.throwIfAborted();
      };
      await node.schedule("report", "0 3 * * *", interrupt, { signal: stop.signal });
      const attempts: number[] = [];
      void node.schedule("report", "0 3 * * *", ({ attempt }) => {
        attempts.push(attempt);
        throw new Error("no paper");
      });
      await cluster.sleep(5_000);
      expect(attempts).toEqual([2]);
      expect(warnings).toEqual([
        'the run of the schedule "report" for 2027-01-01T03:00:00.000Z failed',
      ]);
    }));

  test("does not lose a time if it is stopped while the start is being recorded", () =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: "this-node" });
      const node = await cluster.client();
      const times: number[] = [];
      const stop = new AbortController();
      const first = follow(node, everySecond, times, { signal: stop.signal, interrupted: "skip" });
      await cluster.until(() => times.length === 2, 5_000);
      cluster.memory.change({ latencyMs: [50, 50] });
      await cluster.sleep((times[1] ?? 0) + 1_060 - cluster.world.clock().now());
      stop.abort();
      await first;
      expect(times).toHaveLength(2);
      void follow(node, everySecond, times, { interrupted: "skip" });
      await cluster.until(() => times.length === 4);
      expect(gaps(times)).toEqual([1]);
    }));

  test.each([
    ["once", ["2027-01-04T03:00:00"]],
    ["skip", []],
  ] as const)(
    "with missed: %s, makes up for three days without a node by the runs %j",
    { tags: "slow" },
    (missed, expected) =>
      inCluster(async (cluster) => {
        const before = await aloneAt(cluster, "2027-01-01T12:00:00Z");
        const times: number[] = [];
        void follow(before, "0 3 * * *", times, { missed });
        await cluster.sleep(100);
        const skewMs = before.clock.now() - cluster.world.clock().now() + 72 * hourMs;
        await before.close();
        const after = await cluster.restart(before, { skewMs, seededWith: "none" });
        void follow(after, "0 3 * * *", times, { missed });
        await cluster.sleep(2_000);
        expect(isoOf(times)).toEqual(expected);
        expect(await collect(after.schedule.list())).toMatchObject([
          { nextAt: new Date("2027-01-05T03:00Z") },
        ]);
      }),
  );

  test.each([
    ["after the old time has run", "03:00:05", "0 3,15 * * *", ["2027-01-01T03:00:00"]],
    ["across a time of both", "02:59:58", "0 3,15 * * *", ["2027-01-01T03:00:00"]],
    ["across a time of only the old one", "02:59:58", "0 15 * * *", []],
    ["just after a time of the new one", "03:00:05", "2 0 3 * * *", ["2027-01-01T03:00:00"]],
  ])("changes its expression %s without an extra or a lost run", (_when, stopAt, cron, expected) =>
    inCluster(async (cluster) => {
      const node = await aloneAt(cluster, "2027-01-01T02:59:57Z");
      const times: number[] = [];
      const stop = new AbortController();
      void follow(node, "0 3 * * *", times, { signal: stop.signal });
      await cluster.sleep(Date.parse(`2027-01-01T${stopAt}Z`) - node.clock.now());
      stop.abort();
      await cluster.sleep(4_000);
      void follow(node, cron, times);
      await cluster.sleep(2_000);
      expect(isoOf(times)).toEqual(expected);
      expect(await collect(node.schedule.list())).toMatchObject([{ times: cron }]);
    }),
  );

  test.each([
    ["2027-03-27T23:10:00Z", "2027-03-28T01:00:00"],
    ["2027-10-30T23:10:00Z", "2027-10-31T00:00:00"],
  ])("runs the night time of a twice daily expression once after %s in Berlin", (evening, night) =>
    inCluster(async (cluster) => {
      const node = await aloneAt(cluster, evening);
      const times: number[] = [];
      void follow(node, "0 2,14 * * *", times, { timeZone: "Europe/Berlin" });
      for (let step = 0; step < 8; step++) {
        await cluster.sleep(1_500);
        node.clock.step(hourMs / 2);
      }
      expect(isoOf(times)).toEqual([night]);
    }),
  );

  test("warns and goes on after the clock of a sole data node was a year ahead", () =>
    inCluster(async (cluster) => {
      const warnings: string[] = [];
      const node = await aloneAt(cluster, "2027-01-01T12:00:00Z", warnings);
      const times: number[] = [];
      void follow(node, everySecond, times);
      await cluster.sleep(2_500);
      node.clock.step(365 * 24 * hourMs);
      await cluster.sleep(3_000);
      node.clock.step(-365 * 24 * hourMs);
      const before = times.length;
      await cluster.until(() => times.length === before + 2, 4_000);
      expect(isoOf(times).at(-1)).toMatch(/^2027-01-01T12:00:0/);
      expect(new Set(times).size).toBe(times.length);
      expect(warnings).toContainEqual(expect.stringContaining("by a clock that was ahead"));
    }));

  test("repeats no time when the clock is set back a little, and says why it waits", () =>
    inCluster(async (cluster) => {
      const warnings: string[] = [];
      const node = await aloneAt(cluster, "2027-01-01T12:00:00Z", warnings);
      const times: number[] = [];
      void follow(node, everySecond, times);
      await cluster.sleep(2_500);
      node.clock.step(-20_000);
      await cluster.sleep(23_000);
      expect(times).toHaveLength(5);
      expect(gaps(times)).toEqual([1]);
      expect(warnings).toContainEqual(expect.stringContaining("the clock was set back"));
    }));

  test("lists its schedules with their next and last times, and deletes them", () =>
    inCluster(async (cluster) => {
      const node = await aloneAt(cluster, "2027-01-01T01:59:59Z");
      const stop = new AbortController();
      const options = { timeZone: "Europe/Berlin", signal: stop.signal };
      const ended = follow(node, "0 3 * * *", [], options);
      await cluster.sleep(2_000);
      stop.abort();
      await expect(ended).resolves.toBeUndefined();
      expect(await collect(node.schedule.list())).toEqual([
        {
          name: "report",
          queue: undefined,
          times: "0 3 * * *",
          author: node.peer,
          timeZone: "Europe/Berlin",
          missed: "once",
          lastAt: new Date("2027-01-01T02:00Z"),
          nextAt: new Date("2027-01-02T02:00Z"),
        },
      ]);
      expect(await node.schedule.delete("report")).toBe(true);
      expect(await node.schedule.delete("report")).toBe(false);
      expect(await collect(node.schedule.list())).toEqual([]);
    }));

  test("refuses what cannot work", () =>
    inCluster(async (cluster) => {
      const node = await cluster.client();
      await expect(follow(node, "0 9:30 * * *", [])).rejects.toThrow("contains a colon");
      await expect(follow(node, "0 0 31 4 *", [])).rejects.toThrow("matches no time");
      await expect(follow(node, "@daily", [], { timeZone: "" })).rejects.toThrow('time zone ""');
      await expect(follow(node, "@daily", [], { missed: "all" as never })).rejects.toThrow(
        "missed",
      );
      await expect(follow(node, "@daily", [], { founders: 3 } as never)).rejects.toThrow(
        "founders",
      );
      await expect(node.schedule("a", { everyMs: 5 }, () => {})).rejects.toThrow("everyMs");
      void follow(node, "@daily", []);
      await expect(follow(node, "@daily", [])).rejects.toThrow("already takes part");
    }));
});
