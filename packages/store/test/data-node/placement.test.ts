import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { diagnostics } from "@mosaik/transport";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { modelEngine } from "../../src/engine/disk/memory/index.ts";
import { defineMap, keyspaceClient, schedules } from "../../src/index.ts";
import { type DataNodeWiring, RecreateAction, wiredDataNode } from "../../src/internal.ts";
import { placementProtocol } from "../../src/server/placement/wire.ts";
import { type Cluster, inCluster, type Server } from "../cluster.ts";
import { recordingLogger } from "../jobs/setup.ts";

const Events = defineMap("events", { schema: z.string(), space: "events" });
const space = ["default", "events"];

const holdersOf = (nodes: readonly Server[], name: string) =>
  nodes.flatMap(({ dataNode }, at) => (dataNode.spaces.has(name) ? [at] : []));

async function start(
  cluster: Cluster,
  count: number,
  options: Partial<DataNodeWiring> = {},
  tags: string[] = [],
) {
  const nodes: Server[] = [];
  while (nodes.length < count) nodes.push(await cluster.dataNode({ space, ...options }, { tags }));
  return nodes;
}

const settle = (cluster: Cluster, nodes: readonly Server[]) =>
  cluster.until(() => nodes.every(({ dataNode }) => dataNode.settled), 30_000);

describe("`replicas`", () => {
  test("of 1 lets the only copy of a space move to another machine", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const options = { founders: 1, replicas: 1 };
      const [first] = (await start(cluster, 1, options)) as [Server];
      await settle(cluster, [first]);
      const events = await (await cluster.client()).open(Events);
      await events.set("a", "kept");
      const nodes = [first, ...(await start(cluster, 1, options))];
      await settle(cluster, nodes);
      await cluster.within(30_000, first.dataNode.leave());
      expect(space.map((name) => holdersOf(nodes, name))).toEqual([[1], [1]]);
      await first.close();
      expect(await events.get("a")).toBe("kept");
    }),
  );

  test("is not lowered by one machine", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const nodes = [...(await start(cluster, 3)), ...(await start(cluster, 1, { replicas: 1 }))];
      await cluster.sleep(30_000);
      expect(space.map((name) => holdersOf(nodes, name).length)).toEqual([3, 3]);
    }),
  );

  test("is three by default, and is raised by one restart", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const nodes = await start(cluster, 5);
      await cluster.sleep(30_000);
      expect(space.map((name) => holdersOf(nodes, name).length)).toEqual([3, 3]);
      await nodes[0]?.close();
      nodes[0] = await cluster.restart(nodes[0] as Server, {}, { replicas: 5 });
      await cluster.sleep(15_000);
      expect(space.map((name) => holdersOf(nodes, name).length)).toEqual([5, 5]);
      // The machine that asks for five is away, which must not lower the number.
      cluster.kill(nodes[0]);
      await cluster.sleep(30_000);
      expect(space.map((name) => holdersOf(nodes, name).length)).toEqual([5, 5]);
    }),
  );
});

test("a machine in a new failure domain takes a replica of every space", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const nodes = [
      ...(await start(cluster, 2, {}, ["failure-domain=a"])),
      ...(await start(cluster, 1, {}, ["failure-domain=b"])),
    ];
    await settle(cluster, nodes);
    nodes.push(...(await start(cluster, 1, {}, ["failure-domain=c"])));
    await cluster.sleep(30_000);
    expect(space.map((name) => holdersOf(nodes, name).slice(1))).toEqual([
      [2, 3],
      [2, 3],
    ]);
  }),
);

test("a data node stays ready while replicas arrive and leave", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const nodes = await start(cluster, 3);
    await settle(cluster, nodes);
    const [fourth] = (await start(cluster, 1)) as [Server];
    nodes.push(fourth);
    await cluster.within(30_000, Promise.resolve(fourth.dataNode.when.ready()));
    // A follower, because nobody is ready during the moment in which a space changes its leader.
    const leaves = nodes.find(
      ({ dataNode: { spaces } }) =>
        spaces.size === 2 &&
        [...spaces.values()].every(({ group }) => group.status.value.role !== "leader"),
    ) as Server;
    let hasLeft = false;
    void leaves.dataNode.leave().then(() => {
      hasLeft = true;
    });
    const unready = new Set<string | undefined>();
    await cluster.until(() => {
      for (const { dataNode } of [leaves, fourth]) unready.add(dataNode.unreadySpace);
      return hasLeft;
    }, 30_000);
    expect([[...unready], leaves.dataNode.spaces.size]).toEqual([[undefined], 0]);
  }),
);

test(
  "a new data node is not ready while a lost holder has not been replaced",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const nodes = await start(cluster, 3);
      await settle(cluster, nodes);
      cluster.kill(nodes[0] as Server);
      await cluster.sleep(10_000);
      const [successor] = (await start(cluster, 1)) as [Server];
      await cluster.within(150_000, Promise.resolve(successor.dataNode.when.ready()));
      expect([...successor.dataNode.spaces.keys()]).toEqual(space);
    }),
);

test(
  "new machines found no second default space while one machine without a copy remembers the first",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const holders = await start(cluster, 3, { space: "default" });
      await settle(cluster, holders);
      const [fourth] = (await start(cluster, 1, { space: "default" })) as [Server];
      await settle(cluster, [fourth]);
      for (const node of [...holders, fourth]) await node.close();
      const nodes = [
        await cluster.restart(fourth),
        ...(await start(cluster, 3, { space: "default" })),
      ];
      await cluster.sleep(30_000);
      const instances = nodes.map(
        ({ dataNode }) => dataNode.spaces.get("default")?.group.status.value.instance,
      );
      expect(instances).toEqual([undefined, "", "", ""]);
      await expect(nodes[1]?.data.list()).rejects.toThrow("has not been given a copy");
    }),
);

test("an empty founder with `joinOnly` starts no default space and says why, but still starts named spaces", () =>
  inCluster(async (cluster) => {
    const { log, lines } = recordingLogger();
    const client = await cluster.client(); // A data node that reaches none of its seeds founds nothing anyway.
    const empty = await cluster.dataNode({ founders: 1, joinOnly: true }, { log });
    await cluster.sleep(30_000);
    expect([empty.dataNode.spaces.size, empty.dataNode.unreadySpace]).toEqual([0, "default"]);
    expect(lines.join()).toContain("start it without `joinOnly`");
    const write = async () =>
      (await client.open(defineMap("a", { schema: z.string() }))).set("a", "1");
    await expect(write()).rejects.toThrow("data nodes run, but none holds the data");
    await empty.close();
    const founder = await cluster.restart(empty, {}, { joinOnly: false });
    await settle(cluster, [founder]);
    await founder.close();
    const again = await cluster.restart(founder, {}, { joinOnly: true, space });
    await settle(cluster, [again]);
    expect([...again.dataNode.spaces.keys()]).toEqual(space);
  }));

test(
  "a default space that is founded again creates nothing until it has read the names of the others",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const options = { founders: 1, replicas: 1 };
      const [lost] = (await start(cluster, 1, { ...options, space: "default" })) as [Server];
      await settle(cluster, [lost]);
      const services = {
        discovery: discovery(),
        diagnostics: diagnostics(),
        groups: groups(),
        dataNode: wiredDataNode({
          ...options,
          space: "default",
          engine: modelEngine,
          storage: cluster.newStorage(),
        }),
        ...keyspaceClient(),
        schedule: schedules(),
      };
      const successor = await cluster.start(services, { seededWith: "all" });
      const [events] = (await start(cluster, 1, { ...options, space: "events" })) as [Server];
      await (await events.open(Events)).set("a", "kept");
      await settle(cluster, [successor, events]);
      for (const node of [lost, events]) await node.close();

      await using inspection = await successor.diagnostics.inspect(successor.peer);
      await cluster.within(5_000, inspection.act(RecreateAction, { space: "default" }));
      const AtHome = defineMap("events", { schema: z.string() });
      await expect(successor.open(AtHome)).rejects.toThrow(
        'has not yet read the names in "events"',
      );
      await cluster.restart(events);
      expect(await (await successor.open(AtHome)).get("a")).toBe("kept");
    }),
);

test("a data node finds its spaces without its file", () =>
  inCluster(async (cluster) => {
    const storage = cluster.newStorage();
    const [first] = (await start(cluster, 1, { founders: 1, storage })) as [Server];
    await (await first.open(Events)).set("a", "kept");
    await first.close();
    const folder = await storage.openFolder?.("data-node");
    await folder?.remove("spaces");
    await folder?.close();
    const second = await cluster.restart(first);
    expect([...second.dataNode.spaces.keys()]).toEqual(space);
    expect(await (await second.open(Events)).get("a")).toBe("kept");
  }));

test("files that could not be deleted are deleted later", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const disk = cluster.newStorage();
    let failures = 0;
    const destroy: typeof disk.destroy = (group) =>
      failures++ === 0 ? Promise.reject(new Error("the disk is busy")) : disk.destroy(group);
    const options = { space: "default" };
    const [leaver] = (await start(cluster, 1, { ...options, storage: { ...disk, destroy } })) as [
      Server,
    ];
    const nodes = [leaver, ...(await start(cluster, 2, options))];
    await settle(cluster, nodes);
    const { id } = leaver.dataNode.group;
    await start(cluster, 1, options);
    await cluster.within(30_000, leaver.dataNode.leave());
    expect([failures, await disk.has?.(id)]).toEqual([2, false]);
  }),
);

test(
  "a late order of a former planner deletes no replica that has been written to since",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const nodes = await start(cluster, 3);
      await settle(cluster, nodes);
      const [holder, formerPlanner] = nodes as [Server, Server];
      const replica = holder.dataNode.spaces.get("events") ?? expect.unreachable();
      const { instance, term, lastPosition: position } = replica.group.status.value;
      await (await holder.open(Events)).set("a", "kept");
      await cluster.until(() => replica.group.status.value.lastPosition > position, 5_000);

      const link = await formerPlanner.data.client.context.open(placementProtocol, holder.peer);
      const answered = Promise.withResolvers<unknown>();
      link.listen({ message: answered.resolve, closed: answered.reject });
      const completeAt = { instance, term, position };
      const orders = [{ kind: "release" as const, space: "events", completeAt }];
      link.send({ kind: "poll", poll: { records: [], orders, settled: [] } });
      await cluster.within(5_000, answered.promise);
      expect(holder.dataNode.spaces.get("events")).toBe(replica);
    }),
);
