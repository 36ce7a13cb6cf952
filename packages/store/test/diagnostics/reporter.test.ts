import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { diagnostics } from "@mosaik/transport";
import { MetricsSection } from "@mosaik/transport/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import { ClientSection } from "../../src/client/client-section.ts";
import { waitingReportMs } from "../../src/config.ts";
import { defineMap, keyspaceClient, schedules } from "../../src/index.ts";
import { dataNode } from "../../src/server/data-node/service.ts";
import { DataNodeSection } from "../../src/server/diagnostics/sections.ts";
import { type Cluster, inCluster } from "../cluster.ts";

const Prices = defineMap("prices", { schema: z.number() });

const startClient = (cluster: Cluster) =>
  cluster.start(
    {
      discovery: discovery(),
      diagnostics: diagnostics(),
      ...keyspaceClient(),
      schedule: schedules(),
    },
    { seededWith: "all" },
  );

/** Starts a data node and a client, and connects the client to the data node's diagnostics. */
async function start(cluster: Cluster) {
  const server = await cluster.start({
    discovery: discovery(),
    diagnostics: diagnostics(),
    groups: groups(),
    dataNode: dataNode({ founders: "this-node" }),
  });
  const client = await startClient(cluster);
  await client.data.list();
  const tool = await server.diagnostics.inspect(server.peer);
  return { client, tool };
}

test("a data node reports its role, its collections and its load, also as metrics", () =>
  inCluster(async (cluster) => {
    const { client, tool } = await start(cluster);
    const prices = await client.open(Prices);
    await prices.set("nail", 3);
    await prices.replica();
    await cluster.sleep(5_000);
    const [report] = await tool.read(DataNodeSection);
    expect(report).toMatchObject({
      role: "leader",
      durable: false,
      collections: 1,
      entries: 1,
      clients: 1,
      watches: 1,
    });
    expect(report?.problem).toBeUndefined();
    const metrics = await tool.read(MetricsSection);
    expect(metrics["mosaik_keyspace_bytes"]?.numbers).toEqual({ "": report?.bytes });
    expect(metrics["mosaik_keyspace_watches"]?.numbers).toEqual({ "": 1 });
  }));

test("a data node reports the last and the next run of a schedule as metrics", () =>
  inCluster(async (cluster) => {
    const { client, tool } = await start(cluster);
    const first = await new Promise<number>((resolve) => {
      void client.schedule("poll", { everyMs: 8_000 }, ({ scheduledAt }) =>
        resolve(scheduledAt.getTime() / 1_000),
      );
    });
    await cluster.sleep(6_000);
    expect(await tool.read(MetricsSection)).toMatchObject({
      mosaik_schedule_last_run_timestamp_seconds: { numbers: { poll: first } },
      mosaik_schedule_next_run_timestamp_seconds: { numbers: { poll: first + 8 } },
    });
  }));

test("a client says that it waits for a data node until one serves it", () =>
  inCluster(async (cluster) => {
    const client = await startClient(cluster);
    const own = await client.diagnostics.inspect(client.peer);
    expect(await own.read(ClientSection)).toEqual({
      state: "unused",
      reads: 0,
      writes: 0,
      flows: [],
      recorders: [],
    });
    await expect(client.open(Prices)).rejects.toMatchObject({ code: "UNAVAILABLE" });
    expect(await own.read(ClientSection)).toMatchObject({ state: "waiting" });
    await cluster.dataNodes(1);
    await client.open(Prices);
    await cluster.sleep(1_000);
    expect(await own.read(ClientSection)).toMatchObject({ state: "served" });
  }));

test(
  "a client stops saying that it waits for a space that it no longer needs",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { client } = await start(cluster);
      const own = await client.diagnostics.inspect(client.peer);
      const Misplaced = defineMap("stock", { schema: z.number(), space: "evnts" });
      await expect(client.open(Misplaced)).rejects.toMatchObject({ code: "UNAVAILABLE" });
      await cluster.sleep(waitingReportMs / 2);
      expect(await own.read(ClientSection)).toMatchObject({ state: "waiting" });
      await cluster.sleep(waitingReportMs);
      expect(await own.read(ClientSection)).toMatchObject({ state: "served" });
    }),
);
