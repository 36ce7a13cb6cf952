import { expect, it } from "vitest";
import { defineCustomMachine } from "../src/index.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { counterRules, followersOf, inCluster, leaderOf, type Tally } from "./cluster.ts";

it("a lone node leads and applies its commands", () =>
  inCluster(async (cluster) => {
    const [node] = await cluster.nodes(1);
    if (!node) throw new Error("too few nodes");
    const group = await cluster.join(node);
    await cluster.within(11_000, group.when.isLeader());
    expect(await group.execute("add", 3)).toBe(3);
    expect(await group.execute("add", 4)).toBe(7);
    expect((await group.query("total")).value).toBe(7);
    expect((await group.query("total", undefined, { consistency: "strong" })).value).toBe(7);
  }));

it("three nodes agree on a leader, and each of them can execute commands", () =>
  inCluster(async (cluster) => {
    const { members } = await cluster.group(3);
    const leader = leaderOf(members);
    const followers = followersOf(members);
    expect(followers.length).toBe(2);
    expect(await leader.execute("add", 3)).toBe(3);
    let total = 3;
    for (const follower of followers) {
      total += 4;
      expect(await follower.execute("add", 4)).toBe(total);
      expect((await follower.query("total", undefined, { consistency: "strong" })).value).toBe(
        total,
      );
    }
    const { applied } = leader.status.value;
    for (const member of members) {
      await cluster.within(2_000, member.when.committed(applied));
      expect((await member.query("total")).value).toBe(total);
    }
  }));

it("a node can join again after its machine could not be created", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const storage = memoryStorage();
    const create = (): Tally => {
      throw new Error("not ready");
    };
    const machine = defineCustomMachine("counter", { ...counterRules, create });
    const failing = cluster.join(node, { storage, machine });
    await expect(failing).rejects.toThrow("not ready");
    const group = await cluster.join(node, { storage });
    await cluster.within(11_000, group.when.isLeader());
  }));
