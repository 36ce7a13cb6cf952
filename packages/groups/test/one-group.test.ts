import { digest } from "@mosaik/primitives";
import { describe, expect, inject, it } from "vitest";
import { groupTimings, type Participation } from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, type CounterGroup, inCluster, leaderOf, type Node } from "./cluster.ts";

const durable = () => memoryStorage({ disk: new MemoryDisk() });

function instancesOf(members: readonly CounterGroup[]): string[] {
  return [...new Set(members.map(({ status }) => status.value.instance))];
}

const votersOf = ({ status }: CounterGroup): number =>
  status.value.members.filter(({ voting }) => voting).length;

/** Executes a command until it succeeds, and returns the time that it took, virtual ms. */
async function timeToWrite(cluster: Cluster, member: CounterGroup): Promise<number> {
  const clock = cluster.world.clock();
  const beganMs = clock.monotonic();
  await member.execute("add", 1);
  return clock.monotonic() - beganMs;
}

/** Three members with a disk each. */
async function durableGroup(cluster: Cluster) {
  const nodes = await cluster.nodes(3);
  const join = (node: Node) => cluster.join(node, { storage: durable(), founders: 3 });
  const members = await Promise.all(nodes.map(join));
  await cluster.until(() => members.every(({ status }) => status.value.settled), 20_000);
  return { nodes, members };
}

describe("a group is bootstrapped once", () => {
  it.each([1, 2, 3, 4, 5, 6])(
    "where three members open it at one moment (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const hub = await cluster.node();
          const nodes = [hub];
          for (let count = 0; count < 2; count++) nodes.push(await cluster.node());
          const members = await Promise.all(
            nodes.map((node) => cluster.join(node, { timings: groupTimings })),
          );
          await Promise.all(members.map((member) => member.when.online()));
          await Promise.all(members.map((member, index) => member.execute("add", 10 ** index)));
          await cluster.until(() => members.every(({ status }) => status.value.settled), 60_000);
          expect(instancesOf(members)).toHaveLength(1);
          const answers = await Promise.all(
            members.map((member) => member.query("total", undefined, { consistency: "strong" })),
          );
          expect(answers.map(({ value }) => value)).toEqual([111, 111, 111]);
        },
        { seed, latencyMs: [1, 400] },
      ),
  );

  it("only after a node with more groups than its entry holds has said whether it is a member", () =>
    inCluster(async (cluster) => {
      const [, large, newcomer] = (await cluster.nodes(3)) as [Node, Node, Node];
      for (let at = 0; at < 64; at++)
        large.discovery.offer("group.member", digest("other", `${at}`));
      const first = await cluster.join(large, { storage: durable() });
      await cluster.within(5_000, first.execute("add", 1));
      await cluster.until(() => newcomer.discovery.info(large.peer)?.more !== undefined);

      const cut = cluster.memory.partition([large.peer], [newcomer.peer]);
      const second = await cluster.join(newcomer, { storage: durable() });
      await cluster.sleep(1_500);
      expect(second.status.value).toMatchObject({
        online: false,
        reason: `${large.peer} was asked whether it is in the group, and has not answered yet`,
      });
      cut[Symbol.dispose]();
      expect(await cluster.within(20_000, second.execute("add", 10))).toBe(11);
      expect(instancesOf([first, second])).toHaveLength(1);
    }));

  it("only after a seed was reached, and the status shows that it waits", () =>
    inCluster(async (cluster) => {
      const early = await cluster.node({ seeds: ["/memory/2"] });
      const first = await cluster.join(early);
      await cluster.sleep(60_000);
      expect(first.status.value).toMatchObject({
        online: false,
        reason: "no seed has been reached yet",
      });
      const late = await cluster.node({ seededWith: "none" });
      const second = await cluster.join(late);
      await cluster.within(60_000, Promise.all([first.when.settled(), second.when.settled()]));
      expect(instancesOf([first, second])).toHaveLength(1);
    }));

  it.each(["memory", "disks"])(
    "also where a node loses the leader before it has the first entry, in %s",
    { tags: "slow" },
    (kind) =>
      inCluster(
        async (cluster) => {
          const [one, other] = (await cluster.nodes(2)) as [Node, Node]; // as many as asked for
          const options = () => (kind === "disks" ? { storage: durable() } : {});
          const first = await cluster.join(one, options());
          await first.when.online();
          await first.execute("add", 1);
          const second = await cluster.join(other, options());
          await cluster.until(() => second.status.value.instance !== "");
          expect(second.status.value.lastPosition).toBe(0);
          const cut = cluster.memory.partition([other.peer]);
          const { catalog } = other.discovery;
          await cluster.until(() => !catalog.value.peers.has(one.peer), 60_000);
          expect(second.status.value).toMatchObject({ online: false, lastPosition: 0 });
          await cluster.sleep(30_000); // only nodes in memory may go on without the others
          expect(second.status.value.online).toBe(kind === "memory");
          cut[Symbol.dispose]();
          const isOne = (): boolean => instancesOf([first, second]).length === 1;
          await cluster.until(() => isOne() && second.status.value.settled, 60_000);
          expect(await second.query("total")).toMatchObject({ value: 1 });
        },
        { latencyMs: [50, 50] },
      ),
  );

  // Two pairs that cannot reach each other, and a fifth node that reaches both. It loses the connection to
  // the pair that proposed first right after it agreed.
  it.each([1, 2, 3, 4].slice(0, inject("casesMax")))(
    "with three founders among five nodes, also if connections are lost (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const nodes = (await cluster.nodes(5)).sort((one, other) =>
            one.peer < other.peer ? -1 : 1,
          );
          const peer = (index: number) => at(nodes, index).peer;
          const apart = [0, 1].flatMap((one) =>
            [2, 3].map((other) => cluster.memory.stall(peer(one), peer(other))),
          );
          const members = await Promise.all(
            nodes.map((node) => cluster.join(node, { storage: durable(), founders: 3 })),
          );
          const isFounded = ({ status }: CounterGroup): boolean => status.value.instance !== "";
          await cluster.until(() => members.some(isFounded), 60_000);
          const first = members.findIndex(isFounded);
          const side = first < 2 ? [0, 1] : [2, 3];
          apart.push(...side.map((one) => cluster.memory.stall(peer(one), peer(4))));
          await cluster.sleep(5_000);
          for (const cut of apart) cut[Symbol.dispose]();
          await cluster.until(() => members.every(({ status }) => status.value.online), 60_000);
          expect(instancesOf(members)).toHaveLength(1);
        },
        { seed },
      ),
  );

  it.each([1, 2, 3, 4])(
    "and again, with a later term, if the member that began it in memory leaves at once (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const waiting = await Promise.all(
            (await cluster.nodes(4)).map((node) => cluster.join(node)),
          );
          for (let term = 0; waiting.length > 0; ) {
            const isAlone = ({ status: { value } }: CounterGroup) => value.role === "leader";
            await cluster.until(() => waiting.some(isAlone), 10_000);
            const first = waiting.findIndex(isAlone);
            const [member] = waiting.splice(first, 1);
            expect(member?.status.value.term).toBeGreaterThan(term);
            term = member?.status.value.term ?? 0;
            await member?.leave();
          }
        },
        { seed, latencyMs: [1, 60] },
      ),
  );

  it("with exactly the named founders, however many other nodes there are", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const tags = [["db-1"], ["db-2"], ["db-3"], [], [], [], []];
      const founders = ["db-1", "db-2", "db-3"];
      const nodes: Node[] = [];
      for (const own of tags) nodes.push(await cluster.node({ tags: own }));
      const join = (node: Node) => cluster.join(node, { storage: durable(), founders });
      const others = await Promise.all(nodes.slice(2).map(join));
      await cluster.sleep(30_000);
      expect(instancesOf(others)).toEqual([""]); // two of the three are not there yet
      const all = [...(await Promise.all(nodes.slice(0, 2).map(join))), ...others];
      await cluster.until(() => all.every(({ status }) => status.value.online), 60_000);
      expect(instancesOf(all)).toHaveLength(1);
      const voting = at(all, 0).status.value.members.filter((member) => member.voting);
      expect(voting.map((member) => member.peer).sort()).toEqual(
        nodes
          .slice(0, 3)
          .map((node) => node.peer)
          .sort(),
      );
    }),
  );

  it("with an explicit number of founders if it is durable", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const undecided = { storage: durable(), founders: undefined as never }; // as if it was left out
      await expect(cluster.join(node, undecided)).rejects.toThrow("needs `founders`");
    }));
});

it(
  "a newcomer that joins one of two instances names the other, of which it only reaches a follower",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(4);
      const [alone, leader, follower, newcomer] = nodes as [Node, Node, Node, Node];
      const cut = (one: Node, ...others: Node[]): Disposable[] => {
        const [from, to] = [[one.peer], others.map(({ peer }) => peer)];
        return [cluster.memory.partitionOneWay(from, to), cluster.memory.partitionOneWay(to, from)];
      };
      const apart = cut(alone, leader, follower, newcomer);
      await cluster.sleep(30_000);
      const join = async (node: Node): Promise<CounterGroup> => {
        const member = await cluster.join(node, { storage: durable() });
        await cluster.within(20_000, member.when.online());
        return member;
      };
      const [first, second] = [await join(alone), await join(leader)];
      await join(follower);
      cut(leader, newcomer);
      const late = await cluster.join(newcomer, { storage: durable() });
      await cluster.until(() => late.status.value.bonds.includes(follower.peer));
      cut(alone, leader, follower);
      for (const half of apart) half[Symbol.dispose]();
      await cluster.within(30_000, late.when.online());
      await cluster.sleep(30_000); // a conflict that is not confirmed is forgotten
      expect(late.status.value).toMatchObject({
        instance: first.status.value.instance,
        conflicts: [second.status.value.instance],
      });
    }),
);

describe("voters", () => {
  it(
    "members without a disk never vote in a group with disks, and nothing is lost when they leave",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { members } = await durableGroup(cluster);
        const workers: Node[] = [];
        for (let count = 0; count < 4; count++) workers.push(await cluster.node());
        const guests = await Promise.all(
          workers.map((node) => cluster.join(node, { founders: 3 })),
        );
        await cluster.within(20_000, Promise.all(guests.map((guest) => guest.when.settled())));
        expect(votersOf(at(members, 0))).toBe(3);
        await Promise.all(workers.map((node) => node.close()));
        expect(await timeToWrite(cluster, at(members, 0))).toBeLessThan(100);
        await cluster.until(() => at(members, 0).status.value.members.length === 3);
      }),
  );

  it("the last member can still write after the others closed one by one", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(3);
      for (const member of members.slice(1)) {
        await member.close();
        expect(await timeToWrite(cluster, at(members, 0))).toBeLessThan(100);
      }
      expect(votersOf(at(members, 0))).toBe(1);
    }));

  it("a leader transfers its leadership when it closes, so that writes wait for less than 100 ms", () =>
    inCluster(async (cluster) => {
      const { members } = await durableGroup(cluster);
      const leader = leaderOf(members);
      const rest = members.filter((member) => member !== leader);
      const closing = leader.close();
      expect(await timeToWrite(cluster, at(rest, 0))).toBeLessThan(100);
      await closing;
      expect(votersOf(at(rest, 0))).toBe(3); // it will return as the same member
    }));

  it("a member without which the group would lose its majority cannot leave", () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await durableGroup(cluster);
      cluster.kill(at(nodes, 2));
      await expect(at(members, 1).leave()).rejects.toMatchObject({
        code: "NO_QUORUM",
        message: expect.stringContaining("cannot leave"),
      });
      expect(await at(members, 1).execute("add", 2)).toBe(2);
    }));

  it(
    "members that left are forgotten, so that over time many more can join than the limit",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { members } = await cluster.group(3);
        const tuning = { membersMax: 8 }; // by default 256
        const [first] = members;
        if (!first) throw new Error("no member");
        for (let round = 0; round < 4; round++) {
          const guests: [Node, CounterGroup][] = [];
          for (const participation of ["normal", "normal", "normal"] satisfies Participation[]) {
            const node = await cluster.node();
            guests.push([node, await cluster.join(node, { participation, tuning })]);
          }
          for (const [, guest] of guests) await cluster.within(20_000, guest.when.online());
          for (const [node] of guests) cluster.kill(node);
        }
        await cluster.until(() => first.status.value.members.length === 3, 30_000);
      }),
  );
});

describe("scaling in", () => {
  // Every change of the voters takes several round trips, and here four of them are needed.
  it.each([1, 2, 3])(
    "can close most members at once, including voters (seed %i)",
    { tags: "slow" },
    (seed) =>
      inCluster(
        async (cluster) => {
          const { nodes, members } = await durableGroup(cluster);
          for (let count = 0; count < 6; count++) {
            const node = await cluster.node();
            nodes.push(node);
            members.push(await cluster.join(node, { storage: durable(), founders: 3 }));
          }
          await cluster.until(() => members.every(({ status }) => status.value.settled), 60_000);
          await at(members, 0).execute("add", 1);
          const stay = [0, 5, 8];
          await Promise.all(
            nodes.filter((_, index) => !stay.includes(index)).map((one) => one.close()),
          );
          const staying = stay.map((index) => at(members, index));
          await cluster.until(() => staying.every(({ status }) => status.value.settled), 20_000);
          expect(staying.map(votersOf)).toEqual([3, 3, 3]);
          expect(await at(staying, 2).execute("add", 1)).toBe(2);
        },
        { seed, latencyMs: [20, 60] },
      ),
  );

  it("to zero does not wait, since no other member can take over a vote", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { nodes, members } = await durableGroup(cluster);
      for (let count = 0; count < 2; count++) {
        const node = await cluster.node();
        nodes.push(node);
        members.push(await cluster.join(node, { storage: durable(), founders: 3 }));
      }
      await cluster.until(() => members.every(({ status }) => status.value.settled), 20_000);
      await cluster.within(2_000, Promise.all(nodes.map((node) => node.close())));
    }),
  );
});

it("`settled` does not change with each command", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const { members } = await durableGroup(cluster);
    const seen = members.map(() => new Set<boolean>());
    for (const [index, { status }] of members.entries()) {
      status.subscribe(({ settled }) => void at(seen, index).add(settled));
    }
    for (let count = 0; count < 100; count++) await at(members, count % 3).execute("add", 1);
    expect(seen.map((values) => [...values])).toEqual([[true], [true], [true]]);
  }),
);

describe("a rolling restart of members in memory", () => {
  it.each([
    ["closed in good order", 100],
    ["killed", 5_000],
  ] as const)(
    "%s loses nothing, the next one waiting for `settled`",
    { tags: "slow" },
    (how, longestMs) =>
      inCluster(async (cluster) => {
        const { nodes, members } = await cluster.group(3);
        let total = 0;
        for (let round = 0; round < 3; round++) {
          const others = members.filter((_, index) => index !== round);
          if (how === "killed") cluster.kill(at(nodes, round));
          else await at(nodes, round).close();
          expect(await timeToWrite(cluster, at(others, 0))).toBeLessThan(longestMs);
          total++;
          const node = await cluster.node();
          const member = await cluster.join(node, { founders: 3 });
          nodes[round] = node;
          members[round] = member;
          await cluster.within(60_000, member.when.settled());
        }
        const answer = await at(members, 0).query("total", undefined, { consistency: "strong" });
        expect(answer.value).toBe(total);
        expect(votersOf(at(members, 0))).toBe(3);
      }),
  );

  it("of all at once never lowers the term, which is a fencing token", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const first = await cluster.group(3);
      const { term } = at(first.members, 0).status.value;
      await Promise.all(first.nodes.map((node) => node.close()));
      const second = await cluster.group(3);
      expect(at(second.members, 0).status.value.term).toBeGreaterThan(term);
    }),
  );
});

it(
  "a member in memory continues the group with its state after most voters restarted at once",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const tuning = { snapshotEntries: 20, snapshotTrailing: 2 };
      const { nodes, members } = await cluster.group(3, { tuning });
      for (let count = 0; count < 50; count++) await at(members, 0).execute("add", 1);
      const keys = nodes.map((node) => cluster.keyOf(node));
      for (const node of nodes.slice(1)) cluster.kill(node);
      const again = [];
      for (const secretKey of keys.slice(1)) {
        const node = await cluster.node({ secretKey });
        again.push(await cluster.join(node, { founders: 3, tuning }));
      }
      const all = [at(members, 0), ...again];
      await cluster.until(() => all.every(({ status }) => status.value.settled), 60_000);
      expect(instancesOf(all)).toHaveLength(1);
      const answers = all.map((member) =>
        member.query("total", undefined, { consistency: "strong" }),
      );
      expect((await Promise.all(answers)).map(({ value }) => value)).toEqual([50, 50, 50]);
    }),
);
