import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineQueue } from "../../../src/jobs/index.ts";
import { queueMetrics } from "../../../src/jobs/metrics.ts";
import { dataNode } from "../../../src/server/data-node/service.ts";
import { reportLimits } from "../../../src/server/diagnostics/limits.ts";
import { DataNodeSection } from "../../../src/server/diagnostics/sections.ts";
import { keyspaceClient } from "../../../src/services.ts";
import { type Cluster, inCluster } from "../../cluster.ts";
import { lowerLimits } from "../../lower-limits.ts";
import { hang, numbers, recordingLogger } from "../setup.ts";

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

it("a data node reports declined jobs as trouble after a minute", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const { client, queue, tool } = await start(cluster);
    const troubles = async () => (await tool.read(DataNodeSection))[0]?.troubledQueues;
    (await client.open(numbers({ schema: z.number().min(0) }))).work(() => {});
    await queue.add(-1);
    await cluster.sleep(30_000);
    expect(await troubles()).toBeUndefined();
    await cluster.sleep(31_000);
    expect(await troubles()).toMatchObject([{ name: "jobs", declined: 1 }]);
    const metrics = await tool.read(MetricsSection);
    expect(metrics[queueMetrics.declined.name]?.numbers).toEqual({ jobs: 1 });
  }),
);

it(
  "a data node reports dead letters, stuck handlers and jobs without a worker",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { queue, tool } = await start(cluster);
      const troubles = async () => (await tool.read(DataNodeSection))[0]?.troubledQueues;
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
    }),
);

it(
  "a queue behind many others gets its metrics, and is reported while it is in trouble",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { client, queue, tool } = await start(cluster);
      const names = Array.from({ length: reportLimits.surveyedQueues }, (_, at) => `a${at}`);
      await Promise.all(
        names.map((name) => client.open(defineQueue(name, { schema: z.number() }))),
      );
      queue.work(() => Promise.reject(new Error("no")));
      await queue.waitFor(await queue.add(1, { id: "bad" })).catch(String);
      await cluster.sleep(6_000);
      expect((await tool.read(MetricsSection))[queueMetrics.failed.name]?.numbers["jobs"]).toBe(1);
      expect((await tool.read(DataNodeSection))[0]?.troubledQueues).toMatchObject([
        { name: "jobs" },
      ]);
      await queue.remove("bad");
      await cluster.sleep(1_000);
      expect((await tool.read(DataNodeSection))[0]?.troubledQueues).toBeUndefined();
    }),
);

it("a data node warns once if it has more queues than get gauges", () =>
  inCluster(async (cluster) => {
    lowerLimits(reportLimits, { measuredQueues: 2 });
    const { log, lines } = recordingLogger();
    const services = { discovery: discovery(), diagnostics: diagnostics(), groups: groups() };
    await cluster.start({ ...services, dataNode: dataNode({ founders: "this-node" }) }, { log });
    const client = await cluster.client();
    for (const name of "abcd") await client.open(defineQueue(name, { schema: z.number() }));
    await cluster.sleep(20_000);
    expect(lines.filter(([text]) => text.includes("gauges"))).toEqual([
      [expect.stringContaining("only the first 2 queues"), { name: "c" }],
    ]);
  }));

it(
  "handlers that are each stuck for a moment are no trouble, however long they overlap",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { queue, tool } = await start(cluster);
      const stuck = async () => (await tool.read(DataNodeSection))[0]?.troubledQueues?.[0]?.stuck;
      queue.work((ms) => cluster.sleep(ms), { concurrency: 4, leaseMs: 60_000 });
      for (const ms of [30_000, 30_000, 100_000, 30_000]) {
        await queue.add(ms, { retry: { attempts: 1 } });
        await cluster.sleep(20_000);
      }
      expect([(await queue.status()).stuck, await stuck()]).toEqual([2, 0]);
      await cluster.sleep(25_000);
      expect(await stuck()).toBe(1);
      await cluster.sleep(40_000);
      expect(await stuck()).toBe(0);
    }),
);
