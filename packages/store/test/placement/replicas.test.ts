// These tests play the planner for one real data node, and send it the orders that a deposed planner might send.

import { discovery } from "@mosaik/discovery";
import { type GroupStatus, groups, type LogStorage } from "@mosaik/groups";
import { WatchSource } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { describe, expect, test, vi } from "vitest";
import { RecreateAction, wiredDataNode } from "../../src/internal.ts";
import type { RunningDataNode } from "../../src/server/data-node/start.ts";
import type { PlacementNodeReport } from "../../src/server/placement/planner/reports.ts";
import { type Poll, placementProtocol } from "../../src/server/placement/wire.ts";
import { type Cluster, inCluster, type Server } from "../cluster.ts";
import { record } from "./reports.ts";

const space = "events";
const hold = { kind: "hold", space, neededBytes: 1 } as const;
const release = { kind: "release", space } as const;

// The public type of a data node hides how its replicas are closed.
const replicaOn = ({ dataNode }: Server) => (dataNode as RunningDataNode).spaces.get(space);

/** Starts a data node that lists only "events", so that the network has no planner of its own. */
async function start(cluster: Cluster, storage = cluster.newStorage()) {
  const server = await cluster.dataNode({ space, founders: 1, storage });
  const planner = await cluster.manual();
  await cluster.until(() => planner.discovery.catalog.value.peers.has(server.peer));
  async function poll(content: Partial<Poll> = {}): Promise<PlacementNodeReport> {
    const link = await planner.context.open(placementProtocol, server.peer);
    const { promise, resolve, reject } = Promise.withResolvers<PlacementNodeReport>();
    link.listen({
      message: (message) => {
        if (message.kind === "report") resolve(message.report);
      },
      closed: reject,
    });
    link.send({ kind: "poll", poll: { records: [], orders: [], settled: [], ...content } });
    return promise.finally(() => link.close());
  }
  const found = () => poll({ records: [record("founding", { founders: [server.peer] })] });
  return { server, storage, poll, found };
}

/** Starts a data node that has founded "events" alone. `end` is where its log ends. */
async function startHolder(cluster: Cluster) {
  const started = await start(cluster);
  await started.found();
  const replica = replicaOn(started.server) ?? expect.unreachable();
  // The settings of the group are the last entry that a new leader writes by itself.
  await cluster.until(
    () => replica.ready && replica.group.status.value.settings !== undefined,
    10_000,
  );
  const write = () =>
    replica.group.propose({ kind: "records", spaces: [], drain: [], undrain: [] });
  await write();
  await started.poll();
  const { instance, term, lastPosition: position } = replica.group.status.value;
  const hasFiles = () => started.storage.has?.(replica.group.id);
  return { ...started, replica, write, hasFiles, end: { instance, term, position } };
}

describe("an order to delete a replica", () => {
  test("is obeyed only if it covers the instance, the term and the whole log", () =>
    inCluster(async (cluster) => {
      const { server, poll, replica, hasFiles, end } = await startHolder(cluster);
      for (const completeAt of [
        undefined,
        { ...end, instance: "another" },
        { ...end, term: end.term - 1 },
        { ...end, position: end.position - 1 },
      ]) {
        await poll({ orders: [{ ...release, ...(completeAt && { completeAt }) }] });
        expect(replicaOn(server) === replica, JSON.stringify(completeAt)).toBe(true);
      }
      await poll({ orders: [{ ...release, completeAt: end }] });
      expect(await hasFiles()).toBe(false);
    }));

  test("is dropped if the log grows while the replica closes", () =>
    inCluster(async (cluster) => {
      const { poll, replica, write, end } = await startHolder(cluster);
      const close = replica.close.bind(replica);
      replica.close = () => write().then(close);
      const { holds } = await poll({ orders: [{ ...release, completeAt: end }] });
      expect(holds).toMatchObject([{ instance: end.instance, isBlank: false }]);
    }));

  test("is dropped if the replica has halted, even though it reports an empty log", () =>
    inCluster(async (cluster) => {
      const { server, poll } = await start(cluster);
      await poll({ orders: [hold] });
      const replica = replicaOn(server) ?? expect.unreachable();
      const halted = new WatchSource<GroupStatus>({
        ...replica.group.status.value,
        state: "halted",
      });
      vi.spyOn(replica.group, "status", "get").mockReturnValue(halted);
      const { holds, health } = await poll({ orders: [release] });
      expect({ holds, health }).toMatchObject({ holds: [{ isBlank: false }], health: "sick" });
      expect(replicaOn(server) === replica).toBe(true);
    }));

  test("is finished before the replica is started again", () =>
    inCluster(async (cluster) => {
      const disk = cluster.newStorage();
      const [deleting, mayFinish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const destroy: LogStorage["destroy"] = async (group) => {
        deleting.resolve();
        await mayFinish.promise;
        await disk.destroy(group);
      };
      const { poll } = await start(cluster, { ...disk, destroy });
      const released = poll({ orders: [hold, release] });
      await deleting.promise;
      const { holds } = await poll({ orders: [hold] });
      mayFinish.resolve();
      await released;
      expect(holds).toEqual([]);
    }));
});

test("a data node founds a named space only as one of its committed founders", () =>
  inCluster(async (cluster) => {
    const { poll } = await start(cluster);
    expect((await poll()).holds).toEqual([]);
    expect(
      (await poll({ records: [record("founding", { founders: ["another"] })] })).holds,
    ).toEqual([]);
  }));

test(
  "three targets that wait for their copies do not found the space among themselves",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const targets = [await start(cluster), await start(cluster), await start(cluster)];
      for (const { poll } of targets) await poll({ records: [record("founded")], orders: [hold] });
      await cluster.sleep(5_000);
      for (const { poll } of targets)
        expect((await poll()).holds).toMatchObject([{ instance: "" }]);
    }),
);

test("a data node opens no replica of a space that it does not list, or that is retired", () =>
  inCluster(async (cluster) => {
    const open = () => Promise.reject(new Error("no log may be opened"));
    const { poll } = await start(cluster, { ...cluster.newStorage(), open });
    const orders = [hold, { ...hold, space: "jobs" }];
    expect(await poll({ records: [record("retired")], orders })).toMatchObject({
      holds: [],
      health: "ok",
    });
  }));

test("a space is reported as complete only with all its voters, in a committed configuration", () =>
  inCluster(async (cluster) => {
    const { poll, replica } = await startHolder(cluster);
    const isComplete = async () => (await poll()).holds[0]?.leads?.isComplete;
    expect(await isComplete()).toBe(false);
    await replica.group.configure({ maxVoters: 1, minVoters: 1 });
    expect(await isComplete()).toBe(true);
    vi.spyOn(replica.group, "areMembersCommitted", "get").mockReturnValue(false);
    expect(await isComplete()).toBe(false);
  }));

test.each(["retired", "retired and recreated"])(
  "the files of a space that was %s are moved aside",
  (what) =>
    inCluster(async (cluster) => {
      const { poll, storage, replica, end } = await startHolder(cluster);
      const recreated = record("wanted", { generation: 1, retiredInstance: end.instance });
      const { holds } = await poll({
        records: [what === "retired" ? record("retired") : recreated],
      });
      expect([holds, await storage.hasArchive?.(replica.group.id, "retired")]).toEqual([[], true]);
    }),
);

test("a holder keeps its data when it learns that its space was recreated", () =>
  inCluster(async (cluster) => {
    const { poll, end } = await startHolder(cluster);
    const { holds } = await poll({ records: [record("wanted", { generation: 1 })] });
    expect(holds).toMatchObject([{ instance: end.instance, isBlank: false }]);
  }));

test("a data node does not start without a space whose data it has", () =>
  inCluster(async (cluster) => {
    const { server } = await startHolder(cluster);
    await server.close();
    await expect(cluster.restart(server, {}, { space: "jobs" })).rejects.toThrow(
      'holds the space "events"',
    );
  }));

test("a data node that has data of the default space refuses to recreate it", () =>
  inCluster(async (cluster) => {
    const server = await cluster.start({
      discovery: discovery(),
      diagnostics: diagnostics(),
      groups: groups(),
      dataNode: wiredDataNode({ founders: 1, storage: cluster.newStorage() }),
    });
    await server.dataNode.when.ready();
    await using inspection = await server.diagnostics.inspect(server.peer);
    await expect(inspection.act(RecreateAction, { space: "default" })).rejects.toThrow(
      "still has data",
    );
  }));
