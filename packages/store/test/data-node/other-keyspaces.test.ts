import { memoryStorage } from "@mosaik/groups/memory";
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { describe, expect, test } from "vitest";
import { dataNodeOffer, spaceOffer } from "../../src/client/offers.ts";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { defaultSpace } from "../../src/engine/spaces/names.ts";
import { keyspaceProtocol } from "../../src/engine/wire.ts";
import { call, getEntry } from "../../src/internal.ts";
import { type Client, type Cluster, inCluster, type Server } from "../cluster.ts";

const prices = { name: "prices", kind: "map", codec: "raw", space: "default" };
const write = ({ data }: Client, byte: number) =>
  data.client.run(call(prices, putEntry, { key: "nail", value: Uint8Array.of(byte) }));
const read = async ({ data }: Client) =>
  (await data.client.run(call(prices, getEntry, "nail")))?.value[0];
const problemsOf = ({ status }: Server) =>
  status.value.problems.map(({ name }) => name).filter((name) => name.startsWith("data."));

type Kind = "disk" | "memory";
const storageOf = (kind: Kind) => memoryStorage(kind === "disk" ? { disk: new MemoryDisk() } : {});

/** Starts a data node that knows no other node, and writes a price there. */
async function foundAlone(cluster: Cluster, kind: Kind, price: number): Promise<Server> {
  const options = { founders: "this-node", storage: storageOf(kind) } as const;
  const node = await cluster.dataNode(options, { seededWith: "none" });
  await write(node, price);
  return node;
}

describe("a lone data node", () => {
  test.each<Kind>(["disk", "memory"])("(%s) is ready without waiting for a timer", (kind) =>
    inCluster(async (cluster) => {
      const node = await cluster.within(1, foundAlone(cluster, kind, 1));
      expect(node.dataNode.settled).toBe(true);
      expect([...node.discovery.catalog.value.me.tags]).toEqual([]);
    }),
  );

  test("is ready at once after a restart", () =>
    inCluster(async (cluster) => {
      const before = await foundAlone(cluster, "disk", 1);
      await before.close();
      const after = await cluster.restart(before, { seededWith: "none" });
      expect(await cluster.within(1, read(after))).toBe(1);
    }));

  test("goes on when its only spare is killed", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const first = await foundAlone(cluster, "disk", 1);
      const spare = await cluster.dataNode({
        founders: "another-node",
        storage: storageOf("disk"),
      });
      await cluster.until(() => spare.dataNode.settled);
      await cluster.sleep(30_000);
      cluster.kill(spare);
      await cluster.within(10, write(first, 2));
    }),
  );

  test(
    "in memory is replaced after a crash, although its spare cannot tell that from a partition",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const first = await foundAlone(cluster, "memory", 1);
        const later = () => cluster.dataNode({ founders: 1, storage: storageOf("memory") });
        const spare = await later();
        await cluster.until(() => spare.dataNode.settled);
        cluster.kill(first);
        const next = await later();
        await cluster.sleep(20_000);
        expect([next.dataNode.settled, spare.dataNode.settled]).toEqual([true, true]);
        await write(next, 2);
        expect(await read(spare)).toBe(2);
      }),
  );

  test("hears nothing from a client that has no work", () =>
    inCluster(async (cluster) => {
      const client = await cluster.client();
      let links = 0;
      const { context, discovery } = await cluster.manual();
      context.serve(keyspaceProtocol(defaultSpace), () => links++);
      discovery.offer(dataNodeOffer.kind, dataNodeOffer.id);
      discovery.offer(spaceOffer(defaultSpace).kind, spaceOffer(defaultSpace).id);
      await cluster.sleep(60_000);
      expect(links).toBe(0);
      await expect(read(client)).rejects.toMatchObject({ code: "UNAVAILABLE" });
      expect(links).toBeGreaterThan(0);
    }));

  test("that leaves the start to another node never starts a key space, and says what to do", () =>
    inCluster(async (cluster) => {
      const node = await cluster.dataNode({ founders: "another-node", remedy: "start the first" });
      await cluster.sleep(60_000);
      await expect(read(node)).rejects.toThrow("the key space has not started: start the first");
    }));
});

describe("a newcomer", () => {
  test.each<[Kind, Kind]>([
    ["memory", "disk"],
    ["disk", "memory"],
  ])(
    "(%s) is refused by data nodes of the other kind (%s), and works as their client",
    { tags: "slow" },
    (kind, running) =>
      inCluster(async (cluster) => {
        const first = await foundAlone(cluster, running, 1);
        const newcomer = await cluster.dataNode({ founders: 1, storage: storageOf(kind) });
        await cluster.sleep(30_000);
        expect([first, newcomer].map(problemsOf)).toEqual([[], ["data.refused"]]);
        expect(newcomer.status.value.problems[0]?.message).toContain("never mix");
        expect([first.dataNode.settled, newcomer.dataNode.settled]).toEqual([true, false]);
        expect(first.dataNode.group.status.value.members).toHaveLength(1);
        expect(await read(newcomer)).toBe(1);
      }),
  );

  test("in memory gives way to one on disk if neither has started", () =>
    inCluster(async (cluster) => {
      const memory = await cluster.dataNode({ storage: storageOf("memory") });
      const disk = await cluster.dataNode({ storage: storageOf("disk") });
      await cluster.sleep(5_000);
      expect([memory, disk].map(problemsOf)).toEqual([["data.refused"], []]);
    }));

  test("is not refused because of a data node of the other kind that has crashed", () =>
    inCluster(async (cluster) => {
      const memory = await foundAlone(cluster, "memory", 1);
      const client = await cluster.client();
      await read(client);
      cluster.kill(memory);
      const disk = await cluster.dataNode({ founders: 1, storage: storageOf("disk") });
      await cluster.until(() => disk.dataNode.settled, 60_000);
      expect(problemsOf(disk)).toEqual([]);
    }));

  test(
    "whose folder holds another instance serves nobody, and keeps its data",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const stray = await foundAlone(cluster, "disk", 1);
        await stray.close();
        const running = await foundAlone(cluster, "disk", 2);
        const newcomer = await cluster.restart(stray, { seeds: running.addresses });
        expect(await read(newcomer)).toBe(2);
        await cluster.sleep(30_000);
        expect(problemsOf(newcomer)).toEqual(["data.refused"]);
        expect([running.dataNode.settled, newcomer.dataNode.settled]).toEqual([true, false]);
        expect(await read(await cluster.client({ seeds: newcomer.addresses }))).toBe(2);

        // It does not take over when the others stop, either.
        await running.close();
        await cluster.sleep(120_000);
        const late = await cluster.client({ seeds: newcomer.addresses });
        await expect(read(late)).rejects.toThrow("holds another key space");
        await newcomer.close();
        expect(await read(await cluster.restart(stray, { seededWith: "none" }))).toBe(1);
      }),
  );
});

test(
  "a key space in memory without any write gives way, even to a younger one",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const idle = await cluster.dataNode({ founders: "this-node", storage: storageOf("memory") });
      await cluster.sleep(5_000);
      const used = await foundAlone(cluster, "memory", 1);
      await idle.connect(used.invite());
      await cluster.sleep(30_000);
      expect([await read(idle), problemsOf(idle), problemsOf(used)]).toEqual([1, [], []]);
    }),
);

test.each<[Kind, Kind]>([
  ["disk", "disk"],
  ["disk", "memory"],
  ["memory", "memory"],
])(
  "two key spaces (%s and %s) that meet late are both reported, and no client changes sides",
  { tags: "slow" },
  (firstKind, kind) =>
    inCluster(async (cluster) => {
      const [left, right] = [
        await foundAlone(cluster, firstKind, 1),
        await foundAlone(cluster, kind, 2),
      ];
      const client = await cluster.client({ seeds: right.addresses });
      expect(await read(client)).toBe(2);
      await left.connect(right.invite());
      for (let second = 0; second < 15; second++) {
        await cluster.sleep(1_000);
        expect([await read(left), await read(right), await read(client)]).toEqual([1, 2, 2]);
      }
      expect([left, right].map(problemsOf)).toEqual([["data.split"], ["data.split"]]);
      cluster.kill(right);
      await expect(read(client)).rejects.toMatchObject({ code: "DATA_LOST" });
      await cluster.until(() => problemsOf(left).length === 0, 400_000);
    }),
);
