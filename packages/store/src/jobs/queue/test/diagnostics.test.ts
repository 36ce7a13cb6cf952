import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/advanced";
import { expect, it } from "vitest";
import { z } from "zod";
import { type Cluster, inCluster } from "../../../../test/cluster.ts";
import { dataNode } from "../../../data-node/service.ts";
import { browseLimits } from "../../../diagnostics/limits.ts";
import { queueMetrics } from "../../../diagnostics/metrics.ts";
import {
  AddJobAction,
  ChangeQueueAction,
  DataNodeSection,
  JobsSection,
  RestartJobAction,
  SignalJobAction,
  StepsSection,
} from "../../../diagnostics/sections.ts";
import { keyspaceClient } from "../../../services.ts";
import { defineQueue, defineSignal, PermanentError } from "../../index.ts";
import { hang, numbers } from "../../test/setup.ts";

/** Starts a data node, and a client that inspects it and has opened a queue. */
async function start(cluster: Cluster) {
  const server = await cluster.start({
    discovery: discovery(),
    diagnostics: diagnostics(),
    groups: groups(),
    dataNode: dataNode({ founders: "this-node" }),
  });
  const client = await cluster.start({
    discovery: discovery(),
    diagnostics: diagnostics(),
    ...keyspaceClient(),
  });
  const queue = await client.open(
    numbers({ retry: { attempts: 2, backoffMs: 0 }, timeoutMs: 1_000 }),
  );
  return { client, queue, tool: await server.diagnostics.inspect(server.peer) };
}

it("jobs in any state are found by the beginning of their ids, and one job is shown in detail", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    queue.work((value, { attempt }) => (attempt === 1 ? Promise.reject("not yet") : value));
    await queue.waitFor(await queue.add(1, { id: "mail:1" }));
    await queue.addMany(
      ["mail:2", "mail:3", "post"].map((id) => ({ id, value: 0, delayMs: 9_000 })),
    );
    const read = (query: object) => tool.read(JobsSection, { query: { queue: "jobs", ...query } });
    const first = await read({ prefix: "mail:", limit: 2 });
    expect(first.jobs.map(({ id, state }) => `${id} ${state}`)).toEqual([
      "mail:1 completed",
      "mail:2 delayed",
    ]);
    expect(await read({ prefix: "mail:", start: first.next })).toMatchObject({
      jobs: [{ id: "mail:3" }],
    });
    expect((await read({ id: "mail:1" })).jobs).toMatchObject([
      { output: "1", errors: [{ attempt: 1, error: "not yet" }] },
    ]);
  }));

it("a data node reports declined jobs with their reasons, and as trouble after a minute", () =>
  inCluster(async (cluster) => {
    const { client, queue, tool } = await start(cluster);
    const troubles = async () => (await tool.read(DataNodeSection)).troubledQueues;
    (await client.open(numbers({ schema: z.number().min(0) }))).work(() => {});
    await queue.add(-1);
    await cluster.sleep(30_000);
    expect(await troubles()).toBeUndefined();
    await cluster.sleep(31_000);
    expect(await troubles()).toMatchObject([{ name: "jobs", declined: 1 }]);
    const metrics = await tool.read(MetricsSection);
    expect(metrics[queueMetrics.declined.name]?.numbers).toEqual({ jobs: 1 });
    const { jobs } = await tool.read(JobsSection, { query: { queue: "jobs", state: "declined" } });
    expect(jobs).toMatchObject([{ declineReason: expect.stringContaining("Too small") }]);
  }));

it("a data node reports dead letters, stuck handlers and jobs without a worker", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const troubles = async () => (await tool.read(DataNodeSection)).troubledQueues;
    const worker = queue.work(hang, { concurrency: 2 });
    await queue.waitFor(await queue.add(1)).catch(() => {});
    await queue.add(2);
    expect(await troubles()).toEqual([
      { name: "jobs", deadLetters: 1, stuck: 0, unserved: 0, declined: 0 },
    ]);
    await cluster.sleep(60_000);
    expect(await troubles()).toEqual([
      { name: "jobs", deadLetters: 1, stuck: 2, unserved: 0, declined: 0 },
    ]);
    const metrics = await tool.read(MetricsSection);
    expect(metrics[queueMetrics.stuck.name]?.numbers).toEqual({ jobs: 2 });
    expect(metrics[queueMetrics.oldestWaiting.name]?.numbers["jobs"]).toBeGreaterThan(45);
    await worker.close();
    await cluster.sleep(240_000);
    expect(await troubles()).toEqual([
      { name: "jobs", deadLetters: 1, stuck: 0, unserved: 1, declined: 0 },
    ]);
  }));

it("a queue behind many others gets its metrics, and is reported while it is in trouble", () =>
  inCluster(async (cluster) => {
    const { client, queue, tool } = await start(cluster);
    const names = Array.from({ length: browseLimits.surveyedQueues }, (_, at) => `a${at}`);
    await Promise.all(names.map((name) => client.open(defineQueue(name, { schema: z.number() }))));
    queue.work(() => Promise.reject(new Error("no")));
    await queue.waitFor(await queue.add(1, { id: "bad" })).catch(String);
    await cluster.sleep(6_000);
    expect((await tool.read(MetricsSection))[queueMetrics.failed.name]?.numbers["jobs"]).toBe(1);
    expect((await tool.read(DataNodeSection)).troubledQueues).toMatchObject([{ name: "jobs" }]);
    await queue.remove("bad");
    await cluster.sleep(1_000);
    expect((await tool.read(DataNodeSection)).troubledQueues).toBeUndefined();
  }));

it("a retry of dead letters takes the oldest, and no more than its limit", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const worker = queue.work(() => Promise.reject(new Error("no")));
    for (const id of ["b", "c", "a"]) await queue.waitFor(await queue.add(1, { id })).catch(String);
    await worker.close();
    const input = { queue: "jobs", change: "retry", limit: 2 } as const;
    expect(await tool.act(ChangeQueueAction, input)).toEqual({
      changed: 2,
      next: expect.any(String),
    });
    expect(await queue.get("a")).toMatchObject({ state: "failed" });
  }));

it("a retry of dead letters names the jobs whose steps were undone, and gets past them", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const worker = queue.work(async (value, run) => {
      if (value === 1) await run.step("pay", () => {}, { compensate: () => {} });
      throw new PermanentError("no");
    });
    for (const [id, value] of Object.entries({ a: 1, b: 1, c: 0 }))
      await queue.waitFor(await queue.add(value, { id })).catch(String);
    await worker.close();
    const { jobs } = await tool.read(JobsSection, { query: { queue: "jobs" } });
    expect(
      jobs
        .filter((job) => job.mustRestart)
        .map(({ id }) => id)
        .sort(),
    ).toEqual(["a", "b"]);
    const input = { queue: "jobs", change: "retry", limit: 2 } as const;
    const first = await tool.act(ChangeQueueAction, input);
    expect(first).toMatchObject({ changed: 0, leftOut: ["a", "b"] });
    expect(await tool.act(ChangeQueueAction, { ...input, start: first.next })).toEqual({
      changed: 1,
    });
  }));

it("a tool restarts a job with more steps than one write discards, and reads its earlier timeline", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const names = Array.from({ length: 300 }, (_, at) => `step ${at}`);
    const worker = queue.work(async (_, run) => {
      await Promise.all(names.map((name) => run.step(name, () => {})));
      throw new PermanentError("no");
    });
    await queue.waitFor(await queue.add(1, { id: "a" })).catch(String);
    await worker.close();
    const job = { queue: "jobs", id: "a" };
    const restart = () => tool.act(RestartJobAction, { ...job, fromStep: "step 1" });
    expect(await restart()).toEqual({
      count: 299,
      discarded: names.slice(1, 257),
    });
    expect(await restart()).toMatchObject({ refusal: { code: "NOT_FOUND" } });
    const read = (earlier: boolean) => tool.read(StepsSection, { query: { ...job, earlier } });
    expect(await read(false)).toMatchObject({ total: 1, restarts: 1 });
    expect(await read(true)).toMatchObject({ total: 299 });
  }));

it("handlers that are each stuck for a moment are no trouble, however long they overlap", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const stuck = async () => (await tool.read(DataNodeSection)).troubledQueues?.[0]?.stuck;
    queue.work((ms) => cluster.sleep(ms), { concurrency: 4 });
    for (const ms of [30_000, 30_000, 100_000, 30_000]) {
      await queue.add(ms, { retry: { attempts: 1 } });
      await cluster.sleep(20_000);
    }
    expect([(await queue.status()).stuck, await stuck()]).toEqual([2, 0]);
    await cluster.sleep(25_000);
    expect(await stuck()).toBe(1);
    await cluster.sleep(40_000);
    expect(await stuck()).toBe(0);
  }));

it("a tool that adds a job is told that its value is invalid", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    await queue.add(1);
    const input = { queue: "jobs", id: "a", value: "{", priority: 0, delayMs: 0 };
    await expect(tool.act(AddJobAction, input)).rejects.toMatchObject({ code: "INVALID_VALUE" });
  }));

const Approval = defineSignal("approval", { schema: z.boolean() });

it("a tool sees the timeline of a workflow, and signals it", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    queue.work(async (_, run) => {
      await run.step("pay", () => new Date(0));
      await run.sleep("cool off", 5_000);
      await run.waitForSignal(Approval, { name: "ask", timeoutMs: 60_000 });
      await run.waitForSignal(Approval, { name: "ask again" });
      return 0;
    });
    const job = { queue: "jobs", id: "a" };
    const read = () => tool.read(StepsSection, { query: job });
    await queue.add(1, { id: "a", key: "ann" });
    await cluster.sleep(10_000);
    expect((await tool.read(JobsSection, { query: job })).jobs).toMatchObject([
      { state: "sleeping", key: "ann" },
    ]);
    const { steps, awaitedSignal } = await read();
    expect(steps).toMatchObject([
      { name: "pay", kind: "step", state: "completed", result: expect.stringContaining("1970") },
      { name: "cool off", kind: "sleep", state: "completed" },
      { name: "ask", kind: "signal", state: "waiting", signals: ["approval"] },
    ]);
    expect(steps[2]?.untilMs).toBe((steps[2]?.startedAtMs ?? 0) + 60_000);
    expect(awaitedSignal).toBe("approval");

    const signal = (signal: string, value: string) =>
      tool.act(SignalJobAction, { ...job, signal, value });
    await expect(signal("approval", "yes")).rejects.toMatchObject({ code: "INVALID_VALUE" });
    await signal("aproval", "true");
    expect(await signal("approval", "true")).toEqual({ isSent: true });
    await cluster.sleep(1_000);
    await queue.cancel("a");
    const cancelled = await read();
    expect(cancelled.steps.slice(2)).toMatchObject([
      { state: "completed", result: "true" },
      { name: "aproval", state: "unreceived", result: "true" },
      { state: "abandoned", endedAtMs: (await queue.get("a"))?.atMs },
    ]);
    expect([cancelled.awaitedSignal, cancelled.keptSignals]).toEqual([undefined, 1]);
    expect(await signal("approval", "true")).toEqual({ isSent: false });
  }));

it("a timeline that is larger than a message comes in pages", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const names = Array.from({ length: 100 }, (_, at) => `step ${at}`);
    queue.work(async (_, run) => {
      for (const name of names) await run.step(name, () => "€".repeat(5_000));
      return 0;
    });
    await queue.waitFor(await queue.add(1, { id: "a", timeoutMs: 60_000 }));
    const query = { queue: "jobs", id: "a" };
    const first = await tool.read(StepsSection, { query });
    const second = await tool.read(StepsSection, { query: { ...query, start: first.next } });
    expect([...first.steps, ...second.steps].map(({ name }) => name)).toEqual(names);
    expect([first.total, first.steps[0]?.shown, second.next]).toEqual([100, "cut", undefined]);
  }));

it("a tool finds the child and the parent of a job, and sees that a job is compensating", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const worker = queue.work(async (value, run) => {
      if (value === 2) return 20;
      await run.step("pay", () => {}, { compensate: () => {} });
      await run.waitForChild(await run.startChild("part", numbers(), 2, { id: "child" }));
      await run.sleep("rest", 3_600_000);
      return 0;
    });
    const read = async (id: string) =>
      (await tool.read(JobsSection, { query: { queue: "jobs", id } })).jobs;
    await queue.add(1, { id: "parent" });
    await cluster.sleep(5_000);
    const { steps } = await tool.read(StepsSection, { query: { queue: "jobs", id: "parent" } });
    expect(steps[1]).toMatchObject({ child: { queue: "jobs", id: "child" }, result: "20" });
    expect(await read("child")).toMatchObject([{ parent: { queue: "jobs", id: "parent" } }]);
    await worker.close();
    await queue.cancel("parent");
    expect(await read("parent")).toMatchObject([{ state: "waiting", endingAs: "cancelled" }]);
  }));
