/** @module-tag slow */

import { expect, it } from "vitest";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { type Cluster, type CounterGroup, inCluster, type Node } from "./cluster.ts";

interface Member {
  readonly domain: string;
  readonly node: Node;
  readonly group: CounterGroup;
}

/** Members of a group with five voters, in these failure domains. The first five bootstrap it. */
async function start(cluster: Cluster, domains: string): Promise<Member[]> {
  const nodes: Node[] = [];
  for (const domain of domains)
    nodes.push(await cluster.node({ tags: [`failure-domain=${domain}`] }));
  return Promise.all(
    nodes.map(async (node, at) => {
      const group = await cluster.join(node, { founders: 5, storage: memoryStorage() });
      return { domain: domains[at] ?? "", node, group };
    }),
  );
}

/** The failure domains of the voters, as a member sees them. */
function votingDomains(members: readonly Member[], { group }: Member): string {
  const { members: known } = group.status.value;
  const voters = known.filter(({ voting }) => voting).map(({ peer }) => peer);
  const domains = voters.map((peer) => members.find(({ node }) => node.peer === peer)?.domain);
  return domains.sort().join("");
}

it("a group of five voters in three failure domains survives the loss of any domain, and spreads its votes again", () =>
  inCluster(async (cluster) => {
    const members = await start(cluster, "aaaaaabbc");
    const [first] = members as [Member];
    await cluster.until(() => votingDomains(members, first) === "aabbc", 120_000);
    const voters = () => first.group.status.value.members.filter(({ voting }) => voting);
    const settled = voters().map(({ id }) => id);
    await cluster.sleep(120_000);
    expect(voters().map(({ id }) => id)).toEqual(settled); // votes do not move without a reason

    const lost = members.filter(({ domain }) => domain === "b");
    const others = members.filter(({ domain }) => domain !== "b");
    for (const { node } of lost) cluster.kill(node);
    const [survivor] = others as [Member];
    await cluster.within(20_000, survivor.group.execute("add", 7));

    const node = await cluster.node({ tags: ["failure-domain=b"] });
    const group = await cluster.join(node, { founders: 5, storage: memoryStorage() });
    const now = [...others, { domain: "b", node, group }];
    await cluster.until(() => /^a+bc$/.test(votingDomains(now, survivor)), 120_000);
    expect((await group.query("total", undefined, { consistency: "strong" })).value).toBe(7);
  }));

it("all failure domains lose at most two of five votes, wherever the group began", () =>
  inCluster(async (cluster) => {
    const members = await start(cluster, "aaabbbccc");
    const [first] = members as [Member];
    const isSpread = (): boolean => {
      const domains = votingDomains(members, first);
      return domains.length === 5 && !/(.)\1\1/.test(domains);
    };
    await cluster.until(isSpread, 120_000);
    const leaderOf = () => first.group.status.value.leader;
    const { domain } = members.find(({ group }) => group.me === leaderOf()) ?? first;
    const [survivor] = members.filter((member) => member.domain !== domain) as [Member];
    for (const member of members) if (member.domain === domain) cluster.kill(member.node);
    await cluster.within(20_000, survivor.group.execute("add", 1));
  }));
