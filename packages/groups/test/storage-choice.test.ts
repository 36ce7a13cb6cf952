import { discovery } from "@mosaik/discovery";
import { diagnostics } from "@mosaik/transport";
import { describe, expect, it } from "vitest";
import { JoinInstanceAction } from "../src/diagnostics.ts";
import {
  downloadSnapshot,
  groups,
  type JoinOptions,
  lanTimings,
  uploadSnapshot,
} from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, Counter, inCluster, testKey } from "./cluster.ts";

type Options = Partial<JoinOptions>;
type Member = Awaited<ReturnType<typeof start>>;

/** Starts a node that has no storage of its own, and joins the group. */
async function start(cluster: Cluster, options: Options = {}) {
  const services = { discovery: discovery(), groups: groups(), diagnostics: diagnostics() };
  const node = await cluster.start(services, { seededWith: "all", grants: { "*": ["*"] } });
  const join = (given: Options = options) =>
    node.groups.join(Counter, { key: testKey(), timings: lanTimings, ...given });
  return { node, join, group: await join() };
}

const onDisk = (founders = 1) => ({ storage: memoryStorage({ disk: new MemoryDisk() }), founders });
const inMemory = (founders = 1) => ({ storage: "memory", founders }) as const;
const add = ({ group }: Member, amount: number) => group.execute("add", amount);
const totalOf = async ({ group }: Member) =>
  (await group.query("total", undefined, { consistency: "strong" })).value;
const statusOf = ({ group }: Member) => group.status.value;
const problemOf = ({ node }: Member, name: string) =>
  node.status.value.problems.find((problem) => problem.name === name);
const reportsMix = (member: Member) => problemOf(member, "group.mixed-storage") !== undefined;
const inspect = ({ node }: Member) => node.diagnostics.inspect(node.peer);

async function backUp(member: Member): Promise<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for await (const part of downloadSnapshot(await inspect(member), member.group.id))
    parts.push(part);
  return parts;
}

describe("a node without a chosen storage", () => {
  it.each([0, 1, 2, 3])(
    "observes a durable group if it starts after %i of 3 founders",
    { tags: "slow" },
    (place) =>
      inCluster(async (cluster) => {
        const all: Member[] = [];
        for (const number of [0, 1, 2, 3]) {
          all.push(await start(cluster, number === place ? {} : onDisk(3)));
          await cluster.sleep(2_000);
        }
        expect(await add(at(all, place), 100)).toBe(100);
        expect(statusOf(at(all, place)).members.map(({ durable }) => durable)).toEqual([
          true,
          true,
          true,
        ]);

        await Promise.all(all.map(({ group }) => group.close()));
        for (const member of all) member.group = await member.join();
        expect(await Promise.all(all.map(totalOf))).toEqual([100, 100, 100, 100]);
      }),
  );

  it("founds no group, and says first that it has reached no member", () =>
    inCluster(async (cluster) => {
      const web = await start(cluster, { founders: 1 });
      const message = expect.stringMatching(
        /^this node has reached no member.*`storage: "memory"` if the state may be lost/,
      );
      await expect(add(web, 1)).rejects.toMatchObject({ code: "NO_QUORUM", message });
      await expect(totalOf(web)).rejects.toMatchObject({ code: "NO_QUORUM", message });
      expect(problemOf(web, "group.offline")).toMatchObject({ message });
    }));

  it("gets no advice about storage if it has asked to observe", () =>
    inCluster(async (cluster) => {
      const web = await start(cluster, { participation: "observer" });
      await expect(add(web, 1)).rejects.toThrow(/^this node has reached no member(?!.*storage)/);
    }));

  it("ignores `founders`, and refuses another participation and an unknown storage", () =>
    inCluster(async (cluster) => {
      const { join } = await start(cluster, { founders: [] });
      for (const participation of ["normal", "reluctant"] as const)
        await expect(join({ participation })).rejects.toThrow(`"${participation}" needs a storage`);
      await expect(join({ storage: "disk" as never })).rejects.toThrow(TypeError);
      expect(() => groups({ storage: "./data" as never })).toThrow(TypeError);
    }));
});

it('two handles with `storage: "memory"` share one member', () =>
  inCluster(async (cluster) => {
    const member = await start(cluster, inMemory());
    expect((await member.join()).me).toBe(member.group.me);
    expect(await add(member, 1)).toBe(1);
  }));

describe("a member with a disk", () => {
  it("stays out of a group in memory, and both report the mix until it stops", () =>
    inCluster(async (cluster) => {
      const memory = await start(cluster, inMemory());
      await add(memory, 1);
      const disk = await start(cluster, onDisk());
      await expect(add(disk, 10)).rejects.toThrow("keeps the group in memory");
      expect([memory, disk].map(reportsMix)).toEqual([true, true]);
      expect(statusOf(disk).instance).toBe("");
      expect(statusOf(memory).members).toHaveLength(1);
      expect(await add(memory, 1)).toBe(2);

      await disk.group.close();
      await cluster.until(() => !reportsMix(memory) && !reportsMix(disk));
    }));

  it(
    "takes over from a backup once the members in memory have stopped, although their observer stays",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const [memory, web] = [await start(cluster, inMemory()), await start(cluster)];
        await add(web, 5);
        const disk = await start(cluster, onDisk());
        await cluster.until(() => reportsMix(disk));
        const backup = await backUp(memory);
        await memory.node.close();
        await cluster.until(() => statusOf(disk).online, 30_000);
        await uploadSnapshot(await inspect(disk), disk.group.id, backup);
        await cluster.until(() => statusOf(web).instance === statusOf(disk).instance, 30_000);
        expect([await totalOf(web), reportsMix(disk)]).toEqual([5, false]);
      }),
  );

  it.each([0, 1, 2])(
    "does not found a group with a member in memory that starts at place %i",
    { tags: "slow" },
    (place) =>
      inCluster(async (cluster) => {
        const all: Member[] = [];
        for (const number of [0, 1, 2])
          all.push(await start(cluster, number === place ? inMemory(3) : onDisk(3)));
        const namesMix = (member: Member) =>
          /in memory.*with disks/.test(problemOf(member, "group.offline")?.message ?? "");
        await cluster.until(() => all.every(namesMix), 20_000);

        all.push(await start(cluster, onDisk(3)));
        await cluster.until(() => all.every((member) => statusOf(member).settled), 20_000);
        expect(statusOf(at(all, place)).members.filter(({ voting }) => !voting)).toMatchObject([
          { durable: false },
        ]);
        expect(all.some(reportsMix)).toBe(false);
      }),
  );

  it("does not count as a founder when a group in memory starts again", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const [first, second] = [
        await start(cluster, inMemory(2)),
        await start(cluster, inMemory(2)),
      ];
      await add(first, 1);
      const { instance } = statusOf(first);
      cluster.memory.partition([second.node.peer]);
      await second.group.close();
      cluster.memory.heal();
      await second.join(onDisk(2));
      await cluster.until(() => reportsMix(first), 60_000);
      await cluster.sleep(20_000);
      expect(statusOf(first)).toMatchObject({ instance, leader: undefined });
    }),
  );

  it("keeps its log if an operator chooses an instance in memory", () =>
    inCluster(async (cluster) => {
      const disk = await start(cluster, onDisk());
      await add(disk, 100);
      await disk.group.close();
      const memory = await start(cluster, {
        ...inMemory(),
        tuning: { snapshotEntries: 2, snapshotTrailing: 0 },
      });
      for (let count = 0; count < 10; count++) await add(memory, 1);
      disk.group = await disk.join();
      await cluster.until(() => reportsMix(disk) && reportsMix(memory));

      const choice = { group: disk.group.id, instance: statusOf(memory).instance, position: 1_000 };
      await expect((await inspect(disk)).act(JoinInstanceAction, choice)).rejects.toThrow(
        "has a disk",
      );
      expect(await totalOf(disk)).toBe(100);
    }));

  it("stays out of an instance that a restore has begun in memory", () =>
    inCluster(async (cluster) => {
      const memory = await start(cluster, inMemory());
      await add(memory, 1);
      const backup = await backUp(memory);
      await memory.group.close();
      memory.group = await memory.join(inMemory(3));
      await uploadSnapshot(await inspect(memory), memory.group.id, backup);
      const disk = await start(cluster, onDisk(3));
      await cluster.until(() => reportsMix(disk) && reportsMix(memory));
    }));

  it("may observe a group in memory, but cannot become a member with that copy", () =>
    inCluster(async (cluster) => {
      const memory = await start(cluster, inMemory());
      const options = onDisk();
      const disk = await start(cluster, { ...options, participation: "observer" });
      expect(await add(disk, 1)).toBe(1);
      expect([memory, disk].some(reportsMix)).toBe(false);
      await disk.group.close();
      await expect(disk.join(options)).rejects.toMatchObject({ code: "INCOMPATIBLE" });
    }));
});
