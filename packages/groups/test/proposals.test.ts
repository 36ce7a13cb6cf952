import { describe, expect, it } from "vitest";
import { commandsMax } from "../src/config.ts";
import { at, followersOf, inCluster, leaderOf, peerOfMember, peersOf } from "./cluster.ts";

const strong = { consistency: "strong" } as const;

describe("proposals", () => {
  it("of one turn share an entry, and each has its own result, at the leader and at a follower", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(3);
      const { status } = leaderOf(members);
      for (const member of members) {
        const before = status.value.committed;
        const commands = [
          { name: "add", input: 2 },
          { name: "fail", input: "x" },
          { name: "add", input: -2 },
        ];
        const outcomes = await Promise.allSettled(commands.map((one) => member.propose(one)));
        expect(outcomes).toMatchObject([
          { value: 2 },
          { reason: { code: "HANDLER_FAILED" } },
          { value: 0 },
        ]);
        expect(status.value.committed).toBe(before + 1);
      }
    }));

  it(
    "are refused if they are too large or too many, and the others keep their order",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const member = at(followersOf((await cluster.group(3)).members), 0);
        await expect(
          member.propose({ name: "fail", input: "x".repeat(600_000) }),
        ).rejects.toMatchObject({
          code: "TOO_LARGE",
        });
        const pending = Array.from({ length: commandsMax }, () =>
          member.propose({ name: "add", input: 1 }),
        );
        await expect(member.propose({ name: "add", input: 1 })).rejects.toMatchObject({
          code: "OVERLOADED",
        });
        expect(await Promise.all(pending)).toEqual(pending.map((_, index) => index + 1));
        expect(await member.propose({ name: "add", input: 1 })).toBe(commandsMax + 1);
      }),
  );

  it("end as soon as their leader is lost, and are not sent again", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(3);
      const leader = leaderOf(members);
      const other = at(followersOf(members), 0);
      const cut = cluster.memory.partition(peersOf([leader]));
      await expect(
        cluster.within(1_000, leader.propose({ name: "add", input: 10 })),
      ).rejects.toMatchObject({
        code: "UNKNOWN_OUTCOME",
      });
      await expect(leader.propose({ name: "add", input: 100 })).rejects.toMatchObject({
        code: "NO_QUORUM",
      });
      await other.execute("add", 1);
      cut[Symbol.dispose]();
      await leader.when.settled();
      expect(await leader.propose({ name: "add", input: 1 })).toBe(2);
    }));

  it("of a follower are not disturbed when another member joins", () =>
    inCluster(async (cluster) => {
      const member = at(followersOf((await cluster.group(3)).members), 0);
      const newcomer = await cluster.join(at(await cluster.nodes(1), 0), { founders: 3 });
      for (let total = 1; !newcomer.status.value.settled; total++)
        expect(await member.propose({ name: "add", input: 1 })).toBe(total);
    }));

  it("that the leader refuses during a transfer are known not to be applied", () =>
    inCluster(async (cluster) => {
      const { members } = await cluster.group(3);
      const leader = leaderOf(members);
      const transferred = leader.transferLeadership(peerOfMember(at(followersOf(members), 0)));
      await expect(leader.propose({ name: "add", input: 1 })).rejects.toMatchObject({
        code: "NO_QUORUM",
      });
      await transferred;
      expect((await leader.query("total", undefined, strong)).value).toBe(0);
    }));

  it("take effect once when several members carry them over to another instance", () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(4);
      const pairs = [nodes.slice(0, 2), nodes.slice(2)];
      const cut = cluster.memory.partition(at(pairs, 0).map(({ peer }) => peer));
      const members = await Promise.all(nodes.map((node) => cluster.join(node, { founders: 2 })));
      await Promise.all(members.map(({ when }) => when.settled()));
      for (const member of members) await member.propose({ name: "add", input: 1 });
      const instances = () => new Set(members.map(({ status }) => status.value.instance)).size;
      expect(instances()).toBe(2);
      cut[Symbol.dispose]();
      await cluster.until(() => instances() === 1, 120_000);
      for (const member of members) await member.readBarrier();
      for (const member of members) expect(await member.propose({ name: "add", input: 0 })).toBe(4);
    }));
});

describe("the read barrier", () => {
  it("lets a sole voter read at once, until it is closed", () =>
    inCluster(async (cluster) => {
      const member = leaderOf((await cluster.group(1)).members);
      expect(member.readBarrier()).toBeUndefined();
      await member.close();
      await expect(member.readBarrier()).rejects.toMatchObject({ code: "CLOSED" });
    }));

  it(
    "makes followers wait for acknowledged commands, and fails at a leader that is cut off",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { members } = await cluster.group(3);
        const leader = leaderOf(members);
        for (const follower of followersOf(members)) {
          const total = await leader.propose({ name: "add", input: 1 });
          await follower.readBarrier();
          expect((await follower.query("total")).value).toBe(total);
        }
        using _cut = cluster.memory.partition(peersOf([leader]));
        await expect(leader.readBarrier()).rejects.toMatchObject({ code: "NO_QUORUM" });
      }),
  );
});

it("the status follows every command, and the overview follows with the heartbeats", () =>
  inCluster(async (cluster) => {
    const member = leaderOf((await cluster.group(1)).members);
    let changes = 0;
    using _counting = member.overview.subscribe(() => changes++);
    const before = member.status.value.applied;
    for (let count = 1; count <= 20; count++) {
      await member.propose({ name: "add", input: 1 });
      expect(member.status.value.applied).toBe(before + count);
    }
    expect(changes).toBeLessThanOrEqual(1);
    await cluster.until(() => member.overview.value.applied === before + 20, 200);
  }));
