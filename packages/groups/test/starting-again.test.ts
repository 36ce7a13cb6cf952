import { describe, expect, it } from "vitest";
import type { JoinOptions } from "../src/index.ts";
import { at, type Cluster, type CounterGroup, inCluster, type Node } from "./cluster.ts";

interface Process {
  readonly node: Node;
  readonly group: CounterGroup;
}
type Founders = NonNullable<JoinOptions["founders"]>;

/** Long enough for the catalog to forget a node, and for a group to start again after that. */
const patienceMs = 40_000;

async function start(cluster: Cluster, founders: Founders, init = {}): Promise<Process> {
  const node = await cluster.node(init);
  return { node, group: await cluster.join(node, { founders }) };
}

/** Three voters and some spares, all in memory, with a total of 7. */
async function fleet(cluster: Cluster, spareCount: number, founders: Founders = 3) {
  const voters: Process[] = [];
  for (const tag of ["a", "b", "c"]) voters.push(await start(cluster, founders, { tags: [tag] }));
  const votes = ({ group }: Process) => group.status.value.members.filter(({ voting }) => voting);
  await cluster.until(() => voters.every((voter) => votes(voter).length === 3), 20_000);
  const spares: Process[] = [];
  while (spares.length < spareCount) spares.push(await start(cluster, founders));
  await at(voters, 0).group.execute("add", 7);
  await cluster.within(20_000, Promise.all(spares.map(({ group }) => group.when.settled())));
  await cluster.sleep(500);
  return { voters, spares, instance: at(voters, 0).group.status.value.instance };
}

const peersOf = (processes: readonly Process[]) => processes.map(({ node }) => node.peer);
const online = (processes: readonly Process[]) =>
  processes.filter(({ group }) => group.status.value.online).length;

async function expectOneGroup(cluster: Cluster, processes: readonly Process[]): Promise<string> {
  const instances = () => new Set(processes.map(({ group }) => group.status.value.instance));
  await cluster.until(
    () => online(processes) === processes.length && instances().size === 1,
    patienceMs,
  );
  const { group } = at(processes, processes.length - 1);
  expect((await group.query("total", undefined, { consistency: "strong" })).value).toBe(7);
  return group.status.value.instance;
}

describe("a group in memory does not start again", () => {
  it.each<[string, number, number, number, Founders]>([
    ["one spare", 1, 1, 0, 3],
    ["one spare, although one founder is enough", 1, 1, 0, 1],
    ["two spares and a voter", 2, 2, 1, 3],
    ["three spares that are a minority", 4, 3, 0, 3],
    ["three spares without the named founders", 3, 3, 0, ["a", "b", "c"]],
  ])(
    "with %s behind a partition",
    { tags: "slow" },
    (_, spareCount, cutSpares, cutVoters, founders) =>
      inCluster(async (cluster) => {
        const { voters, spares, instance } = await fleet(cluster, spareCount, founders);
        const cutOff = [...spares.slice(0, cutSpares), ...voters.slice(0, cutVoters)];
        const cut = cluster.memory.partition(peersOf(cutOff));
        await cluster.sleep(patienceMs);
        expect(online(cutOff)).toBe(0);
        cut[Symbol.dispose]();
        expect(await expectOneGroup(cluster, [...voters, ...spares])).toBe(instance);
      }),
  );

  it("when the voter that is cut off together with two spares restarts", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { voters, spares } = await fleet(cluster, 2);
      const { node } = at(voters, 0);
      cluster.memory.partition(peersOf(voters.slice(1)));
      cluster.kill(node);
      const again = await start(cluster, 3, { secretKey: cluster.keyOf(node) });
      await cluster.sleep(patienceMs);
      expect(online([again, ...spares])).toBe(0);
      expect(online(voters.slice(1))).toBe(2);
    }),
  );
});

describe("a group in memory starts again with its state", () => {
  it.each([3, 1])(
    "when all voters are gone, and %i spares and new nodes make three",
    { tags: "slow" },
    (count) =>
      inCluster(async (cluster) => {
        const { voters, spares, instance } = await fleet(cluster, count);
        for (const { node } of voters) cluster.kill(node);
        while (spares.length < 3) spares.push(await start(cluster, 3));
        await cluster.sleep(5_000);
        expect(await expectOneGroup(cluster, spares)).not.toBe(instance);
      }),
  );

  it("when two of three voters were killed, as soon as both are back", () =>
    inCluster(async (cluster) => {
      const { voters, instance } = await fleet(cluster, 0);
      const all = [at(voters, 0)];
      for (const { node } of voters.slice(1)) cluster.kill(node);
      for (const { node } of voters.slice(1)) {
        await cluster.sleep(10_000);
        expect(online(all)).toBe(0);
        all.push(await start(cluster, 3, { secretKey: cluster.keyOf(node) }));
      }
      expect(await expectOneGroup(cluster, all)).not.toBe(instance);
    }));
});
