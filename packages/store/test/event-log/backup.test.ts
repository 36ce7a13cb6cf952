import { discovery } from "@mosaik/discovery";
import { downloadSnapshot, groups, uploadSnapshot } from "@mosaik/groups";
import { PermanentError } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { expect, test } from "vitest";
import { dataNode } from "../../src/server/data-node/service.ts";
import { all } from "../clients.ts";
import { type Cluster, inCluster } from "../cluster.ts";
import { append, numbers, untilDone } from "./setup.ts";

/** Starts the only data node, with the diagnostics through which a backup is made. */
const startServer = (cluster: Cluster) =>
  cluster.start({
    discovery: discovery(),
    groups: groups(),
    diagnostics: diagnostics(),
    dataNode: dataNode({ founders: 1 }),
  });

test("a restore brings back the events, ids, positions and dead letters, and tells a reader that was ahead", () =>
  inCluster(async (cluster) => {
    const server = await startServer(cluster);
    const log = await (await cluster.client()).open(numbers());
    const handled: number[] = [];
    log.work("g", (value) => {
      if (value === 11) throw new PermanentError("no card");
      handled.push(value);
    });
    await log.appendMany([10, 11, 12].map((value) => ({ value, id: `id-${value}` })));
    await untilDone(log, cluster);
    const saved = await all(log.read({ follow: false }));
    await using tool = await server.diagnostics.inspect(server.peer);
    const backup = await all(downloadSnapshot(tool, server.dataNode.group.id));

    await log.append(13, { id: "id-13" });
    await log.consumerGroup("g").discard([1]);
    const ahead = all(log.read()).catch((error: unknown) => error);
    await untilDone(log, cluster);
    await cluster.sleep(100);
    await uploadSnapshot(tool, server.dataNode.group.id, backup);

    expect(await ahead).toMatchObject({ code: "DATA_LOST" });
    expect(await all(log.read({ follow: false }))).toEqual(saved);
    expect(await all(log.consumerGroup("g").deadLetters())).toMatchObject([
      { offset: 1, value: 11 },
    ]);
    expect(await log.append(12, { id: "id-12" })).toEqual({ offset: 2, isNew: false });
    expect(await log.append(23, { id: "id-13" })).toEqual({ offset: 3, isNew: true });
    await append(log, [24]);
    await untilDone(log, cluster);
    expect(handled).toEqual([10, 12, 13, 23, 24]);
  }));

test("an event keeps its idempotency key through retries and a restore, and shares it with no other event or group", () =>
  inCluster(async (cluster) => {
    const server = await startServer(cluster);
    const log = await (await cluster.client()).open(numbers());
    await log.append(10);
    await using tool = await server.diagnostics.inspect(server.peer);
    const backup = await all(downloadSnapshot(tool, server.dataNode.group.id));
    const runs: { event: string; key: string }[] = [];
    for (const group of ["g", "h"]) {
      log.work(group, (value, { attempt, idempotencyKey }) => {
        runs.push({ event: `${group} ${value}`, key: idempotencyKey });
        if (attempt === 1) throw new Error("try again");
      });
    }
    expect(await log.append(11)).toMatchObject({ offset: 1 });
    await cluster.until(() => runs.length === 8);

    await uploadSnapshot(tool, server.dataNode.group.id, backup);
    await cluster.until(() => runs.length === 12);
    expect(await log.append(21)).toMatchObject({ offset: 1 });
    for (const group of ["g", "h"]) await untilDone(log, cluster, group);

    expect(runs.filter(({ event }) => event === "g 10")).toHaveLength(4);
    expect(new Set(runs.map(({ key }) => key)).size).toBe(6);
    expect(new Set(runs.map(({ event, key }) => `${event} ${key}`)).size).toBe(6);
    expect(runs[0]?.key).toMatch(/^[0-9a-f]{32}$/);
  }));

test("a group from the latest event that a restore takes away gets all that is appended afterwards", () =>
  inCluster(async (cluster) => {
    const server = await startServer(cluster);
    const log = await (await cluster.client()).open(numbers());
    await log.append(10);
    await using tool = await server.diagnostics.inspect(server.peer);
    const backup = await all(downloadSnapshot(tool, server.dataNode.group.id));
    const handled: number[] = [];
    log.work("g", (value) => handled.push(value), { start: "latest" });
    await log.append(11);
    await untilDone(log, cluster);

    await uploadSnapshot(tool, server.dataNode.group.id, backup);
    expect((await log.status()).groups).toEqual([]);
    await append(log, [12, 13]);
    await untilDone(log, cluster);
    expect(handled).toEqual([11, 12, 13]);
  }));
