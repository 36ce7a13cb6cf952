import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import {
  AddJobAction,
  ChangeQueueAction,
  DataNodeSection,
  dataNode,
  JobsSection,
  keyspaceClient,
  queueMetrics,
} from "@mosaik/keyspace";
import { diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/advanced";
import { expect, it } from "vitest";
import { type Cluster, inCluster } from "../../keyspace/test/cluster.ts";
import { hang, numbers } from "./setup.ts";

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
  return { queue, tool: await server.diagnostics.inspect(server.peer) };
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

it("a data node reports dead letters, stuck handlers and jobs without a worker", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const troubles = async () => (await tool.read(DataNodeSection)).troubledQueues;
    const worker = queue.work(hang, { concurrency: 2 });
    await queue.waitFor(await queue.add(1)).catch(() => {});
    await queue.add(2);
    expect(await troubles()).toEqual([{ name: "jobs", deadLetters: 1, stuck: 0, unserved: 0 }]);
    await cluster.sleep(60_000);
    expect(await troubles()).toEqual([{ name: "jobs", deadLetters: 1, stuck: 2, unserved: 0 }]);
    const metrics = await tool.read(MetricsSection);
    expect(metrics[queueMetrics.stuck.name]?.numbers).toEqual({ jobs: 2 });
    expect(metrics[queueMetrics.oldestWaiting.name]?.numbers["jobs"]).toBeGreaterThan(45);
    await worker.close();
    await cluster.sleep(240_000);
    expect(await troubles()).toEqual([{ name: "jobs", deadLetters: 1, stuck: 0, unserved: 1 }]);
  }));

it("a retry of dead letters takes the oldest, and no more than its limit", () =>
  inCluster(async (cluster) => {
    const { queue, tool } = await start(cluster);
    const worker = queue.work(() => Promise.reject(new Error("no")));
    for (const id of ["b", "c", "a"]) await queue.waitFor(await queue.add(1, { id })).catch(String);
    await worker.close();
    const input = { queue: "jobs", change: "retry", limit: 2 } as const;
    expect(await tool.act(ChangeQueueAction, input)).toEqual({ changed: 2 });
    expect(await queue.get("a")).toMatchObject({ state: "failed" });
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
