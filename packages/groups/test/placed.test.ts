import { WatchSource } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { lanTimings } from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import {
  at,
  type Cluster,
  Counter,
  type CounterGroup,
  inCluster,
  type Node,
  testKey,
} from "./cluster.ts";

function joinPlaced({ groups }: Node, exists = false): Promise<CounterGroup> {
  const storage = memoryStorage({ disk: new MemoryDisk() });
  return groups.join(
    Counter,
    {
      key: testKey(),
      storage,
      timings: lanTimings,
      founders: 3,
      participation: "normal",
    },
    { placed: { exists: new WatchSource(exists) } },
  );
}

const votersOf = ({ status }: CounterGroup) =>
  status.value.members.filter(({ voting }) => voting).map(({ peer }) => peer);
const peersOf = ({ status }: CounterGroup) => status.value.members.map(({ peer }) => peer);

/** Three voters, and a fourth node that has joined and is not a member. */
async function withOutsider(cluster: Cluster) {
  const nodes = await cluster.nodes(4);
  const members = await Promise.all(nodes.slice(0, 3).map((node) => joinPlaced(node)));
  await cluster.until(() => members.every(({ status }) => status.value.settled), 20_000);
  const index = members.findIndex(({ status }) => status.value.role === "leader");
  const [newcomer, follower] = [at(nodes, 3), at(nodes, (index + 1) % 3)];
  const outsider = await joinPlaced(newcomer, true);
  return { leader: at(members, index), leading: at(nodes, index), follower, newcomer, outsider };
}

describe("a placed group (R23)", () => {
  it("adds a node only when its leader has been told to", () =>
    inCluster(async (cluster) => {
      const { leader, newcomer, outsider } = await withOutsider(cluster);
      await cluster.sleep(5_000);
      expect(peersOf(leader)).not.toContain(newcomer.peer);
      leader.place({ admit: newcomer.peer });
      await cluster.until(() => outsider.status.value.online);
      expect(votersOf(leader)).not.toContain(newcomer.peer);
    }));

  it(
    "keeps a dismissed voter until its successor votes, and does not take it back",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { leader, follower, newcomer } = await withOutsider(cluster);
        let fewest = 3;
        leader.status.subscribe(() => {
          fewest = Math.min(fewest, votersOf(leader).length);
        });
        leader.place({ dismiss: follower.peer });
        await cluster.sleep(5_000);
        expect(votersOf(leader)).toContain(follower.peer);
        leader.place({ dismiss: follower.peer, admit: newcomer.peer });
        await cluster.until(() => !peersOf(leader).includes(follower.peer));
        leader.place({});
        await cluster.sleep(5_000);
        expect([peersOf(leader).length, votersOf(leader).length, fewest]).toEqual([3, 3, 3]);
      }),
  );

  it("lets a dismissed leader hand over once its successor votes", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { leader, leading, newcomer } = await withOutsider(cluster);
      leader.place({ dismiss: leading.peer });
      await cluster.sleep(5_000);
      expect(leader.status.value.role).toBe("leader");
      leader.place({ dismiss: leading.peer, admit: newcomer.peer });
      await cluster.until(() => leader.status.value.role !== "leader");
      expect(votersOf(leader)).toContain(newcomer.peer);
    }),
  );

  it(
    "is not bootstrapped with the help of a node that knows that it exists",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const nodes = await cluster.nodes(3);
        const members = await Promise.all(
          nodes.map((node, index) => joinPlaced(node, index === 2)),
        );
        await cluster.sleep(30_000);
        expect(members.map(({ status }) => status.value.instance)).toEqual(["", "", ""]);
      }),
  );
});
