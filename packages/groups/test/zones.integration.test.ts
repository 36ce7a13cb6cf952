import { expect, it } from "vitest";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { type Cluster, type CounterGroup, inCluster, type Node } from "./cluster.ts";

interface Member {
  readonly zone: string;
  readonly node: Node;
  readonly group: CounterGroup;
}

/** Members of a group with five voters, in these zones. The first five bootstrap it. */
async function start(cluster: Cluster, zones: string): Promise<Member[]> {
  const nodes: Node[] = [];
  for (const zone of zones) nodes.push(await cluster.node({ tags: [`zone=${zone}`] }));
  return Promise.all(
    nodes.map(async (node, at) => {
      const group = await cluster.join(node, { founders: 5, storage: memoryStorage() });
      return { zone: zones[at] ?? "", node, group };
    }),
  );
}

/** The zones of the voters, as a member sees them. */
function votingZones(members: readonly Member[], { group }: Member): string {
  const { members: known } = group.status.value;
  const voters = known.filter(({ voting }) => voting).map(({ peer }) => peer);
  const zones = voters.map((peer) => members.find(({ node }) => node.peer === peer)?.zone);
  return zones.sort().join("");
}

it("a group of five voters in three zones survives the loss of any zone, and spreads its votes again", () =>
  inCluster(async (cluster) => {
    const members = await start(cluster, "aaaaaabbc");
    const [first] = members as [Member];
    await cluster.until(() => votingZones(members, first) === "aabbc", 120_000);
    const voters = () => first.group.status.value.members.filter(({ voting }) => voting);
    const settled = voters().map(({ id }) => id);
    await cluster.sleep(120_000);
    expect(voters().map(({ id }) => id)).toEqual(settled); // votes do not move without a reason

    const lost = members.filter(({ zone }) => zone === "b");
    const others = members.filter(({ zone }) => zone !== "b");
    for (const { node } of lost) cluster.kill(node);
    const [survivor] = others as [Member];
    await cluster.within(20_000, survivor.group.execute({ add: 7 }));

    const node = await cluster.node({ tags: ["zone=b"] });
    const group = await cluster.join(node, { founders: 5, storage: memoryStorage() });
    const now = [...others, { zone: "b", node, group }];
    await cluster.until(() => /^a+bc$/.test(votingZones(now, survivor)), 120_000);
    expect((await group.query("total", { consistency: "strong" })).value).toBe(7);
  }));

it("all zones lose at most two of five votes, wherever the group began", () =>
  inCluster(async (cluster) => {
    const members = await start(cluster, "aaabbbccc");
    const [first] = members as [Member];
    const isSpread = (): boolean => {
      const zones = votingZones(members, first);
      return zones.length === 5 && !/(.)\1\1/.test(zones);
    };
    await cluster.until(isSpread, 120_000);
    const leaderOf = () => first.group.status.value.leader;
    const { zone } = members.find(({ group }) => group.me === leaderOf()) ?? first;
    const [survivor] = members.filter((member) => member.zone !== zone) as [Member];
    for (const member of members) if (member.zone === zone) cluster.kill(member.node);
    await cluster.within(20_000, survivor.group.execute({ add: 1 }));
  }));
