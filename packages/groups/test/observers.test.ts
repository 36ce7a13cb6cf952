/** @module-tag slow */

import { describe, expect, it } from "vitest";
import { bondLimits } from "../src/config.ts";
import {
  at,
  type Cluster,
  type CounterGroup,
  inCluster,
  leaderOf,
  type Node,
  nodeOf,
  peerOfMember,
} from "./cluster.ts";

interface Observer {
  readonly node: Node;
  readonly group: CounterGroup;
}

/** Observers that join at the same time, each on a node that knows one other node. */
async function observe(cluster: Cluster, count: number): Promise<Observer[]> {
  const nodes: Node[] = [];
  for (let number = 0; number < count; number++) {
    nodes.push(await cluster.node({ seeds: ["/memory/1"] }));
  }
  return Promise.all(
    nodes.map(async (node) => {
      return { node, group: await cluster.join(node, { participation: "observer" }) };
    }),
  );
}

const haveApplied = (position: number, observers: readonly Observer[]): boolean =>
  observers.every(({ group: { status } }) => status.value.applied >= position);

const totalsOf = async (observers: readonly Observer[]): Promise<number[]> => {
  const answers = await Promise.all(observers.map(({ group }) => group.query("total")));
  return [...new Set(answers.map(({ value }) => value))];
};

describe("an observer that prefers near members", () => {
  it("moves to the nearest ones once it knows them", async () => {
    const distance = new Map<string, number>();
    const latencyMs = (from: string, to: string) =>
      1 + (distance.get(from) ?? 0) + (distance.get(to) ?? 0);
    await inCluster(
      async (cluster) => {
        const { nodes } = await cluster.group(5, { timings: {} });
        for (const { peer } of nodes.slice(2)) distance.set(peer, 30);
        const node = await cluster.node();
        const group = await cluster.join(node, { participation: "observer", prefer: "nearest" });
        const near = nodes.slice(0, 2).map(({ peer }) => peer);
        const areNear = () => group.status.value.bonds.join() === [...near].sort().join();
        await cluster.until(areNear, 240_000);
        await cluster.sleep(60_000);
        expect(areNear()).toBe(true);
      },
      { latencyMs },
    );
  });
});

describe("an observer with fixed scores", () => {
  it("moves to the members with the lowest scores, however close the others are", () =>
    inCluster(async (cluster) => {
      const { nodes } = await cluster.group(3, { timings: {} });
      const prefer = ({ tags }: { tags: ReadonlySet<string> }) => (tags.has("main") ? 10 : 11);
      const group = await cluster.join(await cluster.node(), { participation: "observer", prefer });
      const bonds = () => group.status.value.bonds;
      await cluster.until(() => bonds().length === bondLimits.sourcesMax);
      const [main] = nodes.filter(({ peer }) => !bonds().includes(peer));
      main?.discovery.addTags("main");
      await cluster.until(() => bonds().some((peer) => peer === main?.peer), 120_000);
      expect(bonds()).toContain(main?.peer);
    }));
});

describe("many observers", () => {
  it("have links to two members each, which share them evenly and do not list them", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(3);
      await at(members, 0).execute("add", 7);
      const observers = await observe(cluster, 40);
      await cluster.until(() => observers.every(({ group }) => group.status.value.online), 20_000);
      expect(await totalsOf(observers)).toEqual([7]);

      const links = () => observers.map(({ group }) => group.status.value.bonds.length);
      await cluster.until(() => links().includes(bondLimits.sourcesMax));
      expect(Math.max(...links())).toBe(bondLimits.sourcesMax);
      for (const { status } of members) {
        expect(status.value.members).toHaveLength(3);
        expect(status.value.bonds).toHaveLength(2);
      }
      const loads = (): number[] => members.map(({ status }) => status.value.observers);
      const sum = (): number => loads().reduce((before, load) => before + load);
      await cluster.until(() => Math.max(...loads()) <= 20 && sum() === 40, 60_000);
    }));

  it("can have the leadership transferred through a follower", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(3);
      const [{ group }] = (await observe(cluster, 1)) as [Observer];
      await cluster.until(() => group.status.value.online, 20_000);
      const { source } = group.status.value;
      for (const { me, status } of members.filter(({ me }) => me !== source)) {
        await group.transferLeadership(peerOfMember({ me }));
        await cluster.until(() => status.value.role === "leader", 5_000);
        await cluster.until(() => group.status.value.leader === me, 5_000);
        expect(group.status.value.source).toBe(source);
      }
    }));

  it("follow another member if theirs is gone, also if it was the leader, and miss nothing", () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await cluster.group(3);
      const observers = await observe(cluster, 20);
      await cluster.until(() => observers.every(({ group }) => group.status.value.online), 20_000);
      const leader = leaderOf(members);
      const rest = members.filter((member) => member !== leader);
      await leader.execute("add", 1);
      cluster.kill(nodeOf(nodes, leader));
      for (let count = 0; count < 50; count++) await at(rest, 0).execute("add", 1);
      const { committed } = at(rest, 0).status.value;
      await cluster.until(() => haveApplied(committed, observers), 20_000);
      expect(await totalsOf(observers)).toEqual([51]);
      const sources = new Set(observers.map(({ group }) => group.status.value.source));
      expect(sources.has(leader.me)).toBe(false);
      expect(await at(observers, 0).group.execute("add", 1)).toBe(52);
    }));

  it.each([1, 3])(
    "of a group in memory follow its %i voters after all of these were restarted",
    (founders) =>
      inCluster(async (cluster) => {
        await cluster.node(); // the seed of the observers
        const before = await cluster.group(founders);
        await at(before.members, 0).execute("add", 1);
        const observers = await observe(cluster, 10);
        await cluster.until(
          () => observers.every(({ group }) => group.status.value.online),
          20_000,
        );
        await Promise.all(before.nodes.map((node) => node.close()));
        expect(await totalsOf(observers)).toEqual([1]); // they keep the old state until there is a new one

        const after = await cluster.group(founders);
        await at(after.members, 0).execute("add", 10);
        const { instance, committed } = at(after.members, 0).status.value;
        const follow = ({ group: { status } }: Observer): boolean =>
          status.value.instance === instance && status.value.applied >= committed;
        await cluster.until(() => observers.every(follow), 30_000);
        expect(await totalsOf(observers)).toEqual([10]);
      }),
  );
});
