/** @module-tag slow */

import { digest } from "@mosaik/primitives";
import { InMemoryMeter } from "@mosaik/primitives/internal";
import { describe, expect, inject, it, onTestFinished } from "vitest";
import { entryLimits, offerQueryLimits } from "../../discovery/src/config.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, type CounterGroup, inCluster, leaderOf, testKey } from "./cluster.ts";

const latencyMs = [20, 60] as const;
const deleting = { deleteFiles: true };
const seeds = Array.from({ length: Math.min(40, 6 * inject("seedsMax")) }, (_, index) => index + 1);

async function openRoom(cluster: Cluster, size: number, isDurable = true) {
  const nodes = await cluster.nodes(size);
  const disks = nodes.map(() => new MemoryDisk());
  const members = await Promise.all(
    disks.map((disk, place) =>
      cluster.join(at(nodes, place), {
        storage: memoryStorage(isDurable ? { disk } : {}),
        founders: Math.min(size, 3),
      }),
    ),
  );
  const hasFiles = () => disks.map((disk) => disk.files(at(members, 0).id).length > 0);
  const expectEnded = (): void => {
    expect(nodes.flatMap(({ groups }) => groups.joined)).toEqual([]);
    expect(hasFiles()).not.toContain(true);
  };
  return { nodes, disks, members, hasFiles, expectEnded };
}

async function settledRoom(cluster: Cluster, size: number, isDurable = true) {
  const room = await openRoom(cluster, size, isDurable);
  const isComplete = ({ status: { value } }: CounterGroup) =>
    value.settled && value.members.length === size;
  await cluster.until(() => room.members.every(isComplete), 60_000);
  await at(room.members, 0).execute("add", 7);
  return room;
}

const leaveAll = (members: readonly CounterGroup[]) =>
  Promise.all(members.map((member) => member.leave(deleting)));

/** Resolves with false if the group did not confirm the removal. */
async function tryToLeave(member: CounterGroup): Promise<boolean> {
  try {
    await member.leave(deleting);
    return true;
  } catch (error) {
    expect(error).toMatchObject({ code: "NO_QUORUM" });
    return false;
  }
}

describe.each(seeds)("with seed %i", (seed) => {
  const run = (test: (cluster: Cluster) => Promise<void>) => inCluster(test, { seed, latencyMs });

  it("all members leave at about the same time", () =>
    run(async (cluster) => {
      const room = await settledRoom(cluster, 2 + (seed % 4), seed % 5 > 0);
      const random = cluster.world.random("delays");
      await Promise.all(
        room.members.map(async (member) => {
          await cluster.sleep(random.next() * (seed % 3) * 200);
          await member.leave(deleting);
        }),
      );
      room.expectEnded();
    }));

  it("all members leave when only one of them knows that the group has begun", () =>
    run(async (cluster) => {
      const { members, expectEnded } = await openRoom(cluster, 3);
      while (members.every(({ status }) => status.value.instance === "")) await cluster.sleep(5);
      await leaveAll(members);
      expectEnded();
    }));

  it("all members leave although one is cut off for a moment", () =>
    run(async (cluster) => {
      const { nodes, members, expectEnded } = await settledRoom(cluster, 3);
      const random = cluster.world.random("faults");
      const leaving = members.map(async (member) => {
        if (!(await tryToLeave(member))) await member.leave(deleting);
      });
      await cluster.sleep(random.next() * 400);
      cluster.memory.partition([at(nodes, seed % 3).peer]);
      if (seed % 2 === 1) cluster.memory.reset(at(nodes, seed % 3).peer);
      await cluster.sleep(random.next() * 600);
      cluster.memory.heal();
      await Promise.all(leaving);
      expectEnded();
    }));

  it("a member that loses power while all others leave keeps the state", () =>
    run(async (cluster) => {
      const { nodes, disks, members, hasFiles } = await settledRoom(cluster, 3 + (seed % 2));
      const random = cluster.world.random("faults");
      const [node, disk, others] = [at(nodes, 0), at(disks, 0), members.slice(1)];
      const leaving = Promise.all(others.map(tryToLeave));
      await cluster.sleep(random.next() * 600);
      cluster.kill(node);
      disk.crash("torn");
      const haveLeft = await leaving;
      expect(hasFiles()).toEqual([true, ...haveLeft.map((hasLeft) => !hasLeft)]);

      const restarted = await cluster.node({ secretKey: cluster.keyOf(node) });
      const back = await cluster.join(restarted, { storage: memoryStorage({ disk }), founders: 3 });
      await cluster.within(60_000, back.when.online());
      await cluster.sleep(5_000);
      await leaveAll(others.filter((_, place) => !haveLeft[place]));
      expect(await back.execute("add", 0)).toBe(7);
      await back.leave(deleting);
      expect(hasFiles()).not.toContain(true);
    }));
});

it("the last member waits for a member that has missed the confirmation of its removal", () =>
  inCluster(
    async (cluster) => {
      const { nodes, members, expectEnded } = await settledRoom(cluster, 2);
      const leaving = leaveAll(members);
      const isLast = ({ status, areMembersCommitted }: CounterGroup) =>
        status.value.members.length === 1 && areMembersCommitted;
      while (!members.some(isLast)) await cluster.sleep(1);
      cluster.memory.reset(at(nodes, 0).peer);
      await leaving;
      expectEnded();
    },
    { latencyMs },
  ));

it("members wait for their turn as long as the group shrinks", () =>
  inCluster(async (cluster) => {
    const { members, expectEnded } = await settledRoom(cluster, 10);
    cluster.memory.change({ latencyMs: [100, 110] });
    await leaveAll(members);
    expectEnded();
  }));

it("a member that is cut off keeps its files, and a later leave() deletes nothing unasked", () =>
  inCluster(async (cluster) => {
    const { nodes, members, hasFiles } = await settledRoom(cluster, 3);
    cluster.memory.partition([at(nodes, 0).peer]);
    expect(await tryToLeave(at(members, 0))).toBe(false);
    cluster.memory.heal();
    await cluster.within(60_000, at(members, 0).when.settled());
    await Promise.all(members.map((member) => member.leave()));
    expect(hasFiles()).toEqual([true, true, true]);
  }));

it.each([0, 1])("a member that is closed %i ms after it began to leave keeps its files", (ms) =>
  inCluster(async (cluster) => {
    const { members, hasFiles } = await settledRoom(cluster, 4);
    const leader = leaderOf(members);
    const refused = expect(leader.leave(deleting)).rejects.toMatchObject({ code: "CLOSED" });
    if (ms > 0) await cluster.sleep(ms);
    await Promise.all([leader.close(), refused]);
    expect(hasFiles()).not.toContain(false);
  }),
);

it.each([true, false])(
  "an observer takes nothing from an ended group into the next (durable: %s)",
  (isDurable) =>
    inCluster(
      async (cluster) => {
        const { nodes, disks, members } = await settledRoom(cluster, 3, isDurable);
        const webServers = await cluster.nodes(4);
        const observers = await Promise.all(
          webServers.map((node) => cluster.join(node, { participation: "observer" })),
        );
        for (const observer of observers) await observer.execute("add", 5);
        await leaveAll(members);

        const storage = memoryStorage(isDurable ? { disk: at(disks, 0) } : {});
        const next = await cluster.join(at(nodes, 0), { storage, founders: 1 });
        await cluster.within(60_000, next.when.online());
        for (const observer of observers) {
          await cluster.until(
            () => observer.status.value.instance === next.status.value.instance,
            60_000,
          );
          expect(await observer.execute("add", 0)).toBe(0);
        }
      },
      { latencyMs },
    ),
);

it("the last voter names the absent spare that keeps it from leaving", () =>
  inCluster(async (cluster) => {
    const { nodes, members } = await settledRoom(cluster, 4);
    const spare = at(members, 0).status.value.members.find(({ voting }) => !voting);
    const place = members.findIndex(({ me }) => me === spare?.id);
    cluster.kill(at(nodes, place));
    await expect(leaveAll(members.toSpliced(place, 1))).rejects.toMatchObject({
      code: "NO_QUORUM",
      message: expect.stringContaining(at(nodes, place).peer),
    });
  }));

it("two calls of leave() on one member both succeed", () =>
  inCluster(async (cluster) => {
    const { members, hasFiles } = await settledRoom(cluster, 3);
    await Promise.all([at(members, 0).leave(), at(members, 0).leave(deleting)]);
    expect(hasFiles()).toEqual([false, true, true]);
  }));

it("an ended group leaves no files, archives, metrics or offers, and its key begins an empty group", () =>
  inCluster(async (cluster) => {
    const [meter, disk] = [new InMemoryMeter(), new MemoryDisk()];
    const node = await cluster.node({ meter });
    const { offers } = node.discovery.catalog.value.me;
    const storage = memoryStorage({ disk });
    const first = await cluster.join(node, { storage });
    const { id } = first;
    await first.close();
    disk.archive(id, "former");
    const hasSeries = () =>
      meter.snapshots.some(
        ({ numbers, distributions }) => numbers.has(id) || distributions.has(id),
      );
    for (let round = 0; round < 2; round++) {
      const group = await cluster.join(node, { storage });
      expect(await group.execute("add", 1)).toBe(1);
      expect(hasSeries()).toBe(true);
      await group.leave(deleting);
      expect(disk.files(id)).toEqual([]);
      expect(disk.hasArchive(id, "former")).toBe(false);
      expect(hasSeries()).toBe(false);
    }
    await cluster.sleep(1_000);
    expect(node.discovery.catalog.value.me.offers).toEqual(offers);
  }));

it("ended groups do not count towards the ids that a node can look up at a busy peer", () =>
  inCluster(async (cluster) => {
    const { wantedMax } = offerQueryLimits;
    Object.assign(offerQueryLimits, { wantedMax: 2 });
    onTestFinished(() => void Object.assign(offerQueryLimits, { wantedMax }));
    const nodes = await cluster.nodes(2);
    for (const { discovery } of nodes) {
      for (let room = 0; room <= entryLimits.offersMax; room++)
        discovery.offer("group.member", digest("room", `${room}`));
    }
    for (let room = 1; room <= 4; room++) {
      const options = { key: testKey(room), founders: 2 };
      const members = await Promise.all(nodes.map((node) => cluster.join(node, options)));
      await cluster.until(() => members.every(({ status }) => status.value.online), 20_000);
      await leaveAll(members);
    }
  }));

it("a member that has not found its group again keeps the archive of its damaged log", () =>
  inCluster(async (cluster) => {
    const { nodes, disks, members, expectEnded } = await settledRoom(cluster, 1);
    const [disk, first] = [at(disks, 0), at(members, 0)];
    await first.close();
    disk.archive(first.id, "damaged");
    const group = await cluster.join(at(nodes, 0), { storage: memoryStorage({ disk }) });
    await group.leave(deleting);
    expectEnded();
    expect(disk.hasArchive(group.id, "damaged")).toBe(true);
  }));

it("a group that was joined with `readiness: false` does not make its node unready", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const options = { storage: memoryStorage(), founders: 3 };
    await cluster.join(node, { ...options, readiness: false });
    const counted = await cluster.join(node, { ...options, key: testKey(2) });
    expect(node.groups.unready).toEqual([counted.id]);
    await expect(cluster.join(node, options)).rejects.toMatchObject({ code: "ALREADY_EXISTS" });
  }));

it("`readiness` and `deleteFiles` must be booleans", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    await expect(cluster.join(node, { readiness: "false" as never })).rejects.toThrow(TypeError);
    const group = await cluster.join(node);
    await expect(group.leave({ deleteFiles: "false" as never })).rejects.toThrow(TypeError);
  }));
