import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
import { describe, expect, test } from "vitest";
import { everySpaceOffer, nodesOffering } from "../../src/client/offers.ts";
import type { KeyspaceMember } from "../../src/server/data-node/member.ts";
import { wiredDataNode } from "../../src/server/data-node/service.ts";
import { inCluster, type Server } from "../cluster.ts";

const statusOf = ({ dataNode }: Server, space: string) =>
  dataNode.spaces.get(space)?.group.status.value;
const problemsOf = ({ status }: Server) => status.value.problems.map(({ name }) => name);
const servesEverySpace = ({ discovery }: Server) =>
  nodesOffering(discovery.catalog.value, everySpaceOffer).length > 0;

test("founders of two spaces that start at once do not count each other", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const nodes = [];
    for (const space of ["default", "events", "default", "events"])
      nodes.push(await cluster.dataNode({ space }));
    await cluster.sleep(20_000);
    const instances = nodes.map((node) => statusOf(node, "default")?.instance);
    expect(instances).toEqual(["", undefined, "", undefined]);
    expect(nodes.map((node) => node.dataNode.spaces.has("events"))).not.toContain(true);
    expect(nodes[1]?.status.value.problems).toMatchObject([
      { name: "data.placement", message: expect.stringContaining("default space does not answer") },
    ]);
    const both = await cluster.dataNode({ space: ["default", "events"] });
    await cluster.until(() => both.dataNode.settled, 20_000);
    const members = (space: string) => statusOf(both, space)?.members.map(({ peer }) => peer);
    const [a, b, c, d] = nodes.map(({ peer }) => peer);
    expect(members("default")?.sort()).toEqual([a, c, both.peer].sort());
    expect(members("events")?.sort()).toEqual([b, d, both.peer].sort());
  }),
);

test("one space may be in memory while another is on disk", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const onDisk = await cluster.dataNode({ founders: 1 });
    const inMemory = await cluster.dataNode({
      founders: 1,
      space: "cache",
      storage: memoryStorage(),
    });
    await cluster.sleep(30_000);
    expect([onDisk, inMemory].map((node) => node.dataNode.settled)).toEqual([true, true]);
    expect([onDisk, inMemory].flatMap(problemsOf)).toEqual([]);
  }),
);

test("a lone founder does not wait for the data nodes of another space", () =>
  inCluster(async (cluster) => {
    await cluster.dataNode({ founders: "this-node" });
    const node = await cluster.dataNode({ founders: "this-node", space: ["a", "b"] });
    await cluster.within(
      200,
      cluster.until(() => node.dataNode.settled),
    );
    expect([...node.discovery.catalog.value.me.tags]).toEqual([]);
  }));

test(
  "a space that cannot start leaves the others of its node working, and its problems name it",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ space: ["default", "events"] });
      const others = [await cluster.dataNode(), await cluster.dataNode()];
      await cluster.sleep(60_000);
      const { spaces, settled, unreadySpace } = node.dataNode;
      expect([...spaces].map(([name, space]) => [name, space.settled])).toEqual([
        ["default", true],
      ]);
      expect([settled, unreadySpace]).toEqual([false, undefined]);
      expect([node, ...others].flatMap(({ status }) => status.value.problems)).toMatchObject([
        {
          name: "data.placement",
          message: expect.stringContaining("needs 3 founders"),
          facts: { space: "events" },
        },
      ]);
    }),
);

test("the spaces of a node share its capacity", () =>
  inCluster(async (cluster) => {
    const node = await cluster.dataNode({
      founders: 1,
      space: ["default", "b"],
      quotaBytes: 2_000_000,
    });
    await cluster.sleep(10_000);
    const members = [...node.dataNode.spaces.values()] as unknown as KeyspaceMember[];
    expect(members.map(({ machine }) => machine.quota.limitBytes)).toEqual([1_000_000, 1_000_000]);
  }));

test(
  "a data node stands in for every space until it has seen a data node of another",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const laptop = await cluster.dataNode({
        founders: "this-node",
        servesEverySpace: true,
      });
      await cluster.dataNode({ founders: "another-node" });
      await cluster.sleep(10_000);
      expect(servesEverySpace(laptop)).toBe(true);
      const other = await cluster.dataNode({ founders: 1, space: "events" });
      await cluster.until(() => !servesEverySpace(laptop));
      await other.close();
      await cluster.sleep(60_000);
      expect(servesEverySpace(laptop)).toBe(false);
      await laptop.close();
      expect(servesEverySpace(await cluster.restart(laptop))).toBe(false);
    }),
);

test.each([0, 3_000, 6_000])(
  "a data node that closes while its disk is busy remembers a space that it has met after %i ms",
  (afterMs) =>
    inCluster(async (cluster) => {
      const disk = new MemoryDisk({
        onCall: async ({ kind }) => {
          if (kind === "rename") await cluster.sleep(3_000);
          return "done" as const;
        },
      });
      const options = { founders: "this-node", servesEverySpace: true } as const;
      const laptop = await cluster.dataNode({ ...options, storage: memoryStorage({ disk }) });
      await cluster.sleep(afterMs);
      await cluster.dataNode({ founders: 1, space: "events" });
      await cluster.until(() => !servesEverySpace(laptop));
      await laptop.close();
      expect(servesEverySpace(await cluster.restart(laptop, { seededWith: "none" }))).toBe(false);
    }),
);

describe("options", () => {
  test.each([
    [{ space: "Events" }, 'lower-case letters, digits or hyphens, got "Events"'],
    [{ space: [] }, "space must list 1 to 16 different names"],
    [{ space: ["a", "a"] }, "space must list 1 to 16 different names"],
    [{ space: Array.from({ length: 17 }, (_, at) => `s${at}`) }, "space must list 1 to 16"],
    [{ space: [undefined] }, "space must be a name or a list of names"],
    [{ space: ["a", "b"], quotaBytes: 65_536 }, "quotaBytes must be an integer of at least 131"],
    [{ replicas: 8 }, "replicas must be an integer"],
    [{ space: "a", servesEverySpace: true }, "takes no `space`"],
  ])("%j is refused", (options, message) => {
    expect(() => wiredDataNode({ founders: 1, ...options } as never)).toThrow(message);
  });
});
