/** @module-tag slow */

import { expect, it } from "vitest";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import {
  at,
  type Cluster,
  type CounterGroup,
  followersOf,
  inCluster,
  leaderOf,
  nodeOf,
} from "./cluster.ts";

/** A round trip takes about as long as a heartbeat, so that hellos and requests cross. */
const latencyMs = [20, 60] as const;

const onDisk = (disk = new MemoryDisk()) => memoryStorage({ disk });

/** Three voters and a spare. */
async function groupOfFour(cluster: Cluster, isDurable: boolean) {
  const nodes = await cluster.nodes(4);
  const disks = nodes.map(() => new MemoryDisk());
  const members = await Promise.all(
    nodes.map((node, place) =>
      cluster.join(node, {
        storage: isDurable ? onDisk(disks[place]) : memoryStorage(),
        founders: 3,
      }),
    ),
  );
  const isComplete = ({ status: { value } }: CounterGroup) =>
    value.settled && value.members.length === 4;
  await cluster.until(() => members.every(isComplete), 60_000);
  return { nodes, disks, members };
}

const lists = ({ status }: CounterGroup, { me }: CounterGroup): boolean =>
  status.value.members.some(({ id }) => id === me);

const ways = [
  { who: "a follower that leaves", isDurable: true, leads: false },
  { who: "a leader that leaves", isDurable: true, leads: true },
  { who: "a follower in memory that closes", isDurable: false, leads: false },
  { who: "a leader in memory that closes", isDurable: false, leads: true },
];

it.each(ways)("$who is not added again", async ({ isDurable, leads }) => {
  for (const seed of [1, 2, 3, 4]) {
    const test = async (cluster: Cluster): Promise<void> => {
      const { members } = await groupOfFour(cluster, isDurable);
      const going = leads ? leaderOf(members) : at(followersOf(members), 0);
      await (isDurable ? going.leave() : going.close());
      await cluster.sleep(500);
      expect(members.filter((one) => one !== going && lists(one, going))).toHaveLength(0);
    };
    await inCluster(test, { seed, latencyMs });
  }
});

it.each([0, 50, 100, 150])(
  "a member is not added again by the successor of a leader that closes %i ms after its request",
  (afterMs) =>
    inCluster(
      async (cluster) => {
        const { members } = await groupOfFour(cluster, true);
        const [leader, going] = [leaderOf(members), at(followersOf(members), 0)];
        await Promise.all([going.leave(), cluster.sleep(afterMs).then(() => leader.close())]);
        await cluster.sleep(2_000);
        const staying = members.filter((one) => one !== going && one !== leader);
        expect(staying.filter((one) => lists(one, going))).toHaveLength(0);
      },
      { latencyMs },
    ),
);

it.each(["leave", "close"] as const)(
  "a newcomer that calls %s() before it has heard of its admission does not stay a member",
  (how) =>
    inCluster(
      async (cluster) => {
        const { members } = await groupOfFour(cluster, true);
        const leader = leaderOf(members);
        const node = await cluster.node();
        for (const moment of ["bonded", "added", "contacted"] as const) {
          const storage = how === "leave" ? onDisk() : memoryStorage();
          const going = await cluster.join(node, { storage, founders: 3 });
          const hasCome = {
            bonded: () => going.status.value.bonds.some((peer) => leader.me.startsWith(peer)),
            added: () => lists(leader, going),
            contacted: () => going.status.value.instance !== "",
          }[moment];
          while (!hasCome()) await cluster.sleep(1);
          await going[how]();
          await cluster.sleep(700);
          expect(lists(leader, going), moment).toBe(false);
        }
      },
      { latencyMs },
    ),
);

it.each(["its old log", "a new log"])("a node that has left joins again with %s", (log) =>
  inCluster(
    async (cluster) => {
      const { nodes, disks, members } = await groupOfFour(cluster, true);
      const [leader, going] = [leaderOf(members), at(followersOf(members), 0)];
      await going.leave();
      const storage = onDisk(log === "its old log" ? disks[members.indexOf(going)] : undefined);
      const back = await cluster.join(nodeOf(nodes, going), { storage, founders: 3 });
      expect(back.me === going.me).toBe(log === "its old log");
      await cluster.until(() => lists(leader, back) && back.status.value.online, 10_000);
      expect(await back.execute("add", 1)).toBe(1);
      await cluster.sleep(2_000);
      expect(lists(leader, back)).toBe(true);
    },
    { latencyMs },
  ),
);
