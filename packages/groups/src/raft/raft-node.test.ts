import { seededRandom } from "@mosaik/primitives";
import { describe, expect, test } from "vitest";
import type { Effects, Input } from "./effects.ts";
import { raftLimits } from "./limits.ts";
import { type InstanceId, type MemberId, memberId, noInstance } from "./membership.ts";
import { RaftNode } from "./node.ts";

/** Nodes connected by a network without delay or loss, with instant disks. */
class Cluster {
  readonly nodes = new Map<MemberId, RaftNode>();
  readonly effects: { from: MemberId; effects: Effects }[] = [];
  now = 0;

  constructor(size: number, founders = size) {
    for (let at = 0; at < size; at++) {
      const id = memberId(`n${at}`, "1");
      const node = new RaftNode({
        id,
        kind: "data",
        limits: { ...raftLimits, founders },
        random: seededRandom(at + 1),
        stored: undefined,
        freshInstance: `instance-${at}` as InstanceId,
        nowMs: 0,
      });
      this.nodes.set(id, node);
    }
    for (const [id, node] of this.nodes) {
      for (const other of this.nodes.keys()) {
        if (other === id) continue;
        node.step({ kind: "bond", member: other, memberKind: "data", up: true }, 0);
      }
      this.settle(id);
    }
  }

  settle(id: MemberId): void {
    const node = this.nodes.get(id);
    if (!node) return;
    const effects = node.take();
    node.check();
    this.effects.push({ from: id, effects });
    if (effects.persist) {
      node.step({ kind: "persisted", sequence: effects.persist.sequence }, this.now);
      this.settle(id);
    }
    for (const { to, message } of effects.sends) {
      this.nodes.get(to)?.step({ kind: "received", from: id, message }, this.now);
      this.settle(to);
    }
  }

  run(ms: number): void {
    const end = this.now + ms;
    while (this.now < end) {
      this.now += 10;
      for (const [id, node] of this.nodes) {
        if (node.nextDeadlineMs > this.now) continue;
        node.step({ kind: "tick" }, this.now);
        this.settle(id);
      }
    }
  }

  get leaders(): MemberId[] {
    return [...this.nodes].filter(([, node]) => node.status().role === "leader").map(([id]) => id);
  }
}

describe("RaftNode", () => {
  test("a follower forgets that a node was leaving once it is neither a member nor connected", () => {
    const cluster = new Cluster(3);
    cluster.run(10_000);
    const [leader] = cluster.leaders;
    const follower = [...cluster.nodes].find(([id]) => id !== leader)?.[1];
    if (!leader || !follower) throw new Error("there is no leader");
    const [gone, connected] = [memberId("gone", "1"), memberId("connected", "1")];
    follower.step({ kind: "bond", member: leader, memberKind: "data", up: false }, cluster.now);
    follower.step({ kind: "bond", member: connected, memberKind: "data", up: true }, cluster.now);
    for (const member of [leader, connected, gone, memberId("last", "1")]) {
      follower.step({ kind: "leave", member, wish: "removed" }, cluster.now);
    }
    const areLeaving = [leader, connected, gone].map((member) => follower.isLeaving(member));
    expect(areLeaving).toEqual([true, true, false]);
  });

  test("a lone node bootstraps a group after the bootstrap delay and leads it", () => {
    const cluster = new Cluster(1);
    cluster.run(2_900);
    expect(cluster.leaders).toHaveLength(0);
    cluster.run(4_000);
    expect(cluster.leaders).toHaveLength(1);
  });

  test("a node that a durable group has reached begins no other, until an operator says so", () => {
    const cluster = new Cluster(1);
    const [[id, node] = []] = cluster.nodes;
    if (!id || !node) throw new Error("no node");
    const instance = "of others" as InstanceId;
    const leader = memberId("leader", "1");
    const position = { prevIndex: 5, prevTerm: 1, commit: 5, answered: true, entries: [] };
    const append = { kind: "append", instance, term: 1, ...position } as const;
    node.step({ kind: "received", from: leader, message: append }, 0);
    cluster.settle(id);
    const ballot = { number: 1, proposer: leader };
    const prepare = { kind: "bootstrap", term: 0, step: "prepare", ballot } as const;
    const request = { ...prepare, instance: noInstance, genesis: undefined };
    node.step({ kind: "received", from: leader, message: request }, 0);
    expect(node.take()).toMatchObject({ persist: undefined, sends: [] });
    cluster.run(60_000);
    expect(node.status()).toMatchObject({
      lastIndex: 0,
      obstacle: expect.stringMatching("has joined it"),
    });
    expect(node.hasLongestLog).toBe(true);
    node.step({ kind: "continue-alone", instance: "successor" as InstanceId }, cluster.now);
    cluster.settle(id);
    cluster.run(5_000);
    expect(cluster.leaders).toEqual([id]);
  });

  test("three founders agree on one instance and elect one leader", () => {
    const cluster = new Cluster(3);
    cluster.run(10_000);
    expect(cluster.leaders).toHaveLength(1);
    const instances = new Set([...cluster.nodes.values()].map((node) => node.status().instance));
    expect(instances.size).toBe(1);
  });

  test("new members become learners, then voters if there are fewer than three", () => {
    const cluster = new Cluster(4, 1);
    cluster.run(20_000);
    const [leader] = cluster.leaders;
    const status = leader && cluster.nodes.get(leader)?.status();
    expect(status?.configuration.members.map((member) => member.voting)).toEqual([
      true,
      true,
      true,
      false,
    ]);
  });

  test("a proposal is accepted, committed and applied by all, in order", () => {
    const cluster = new Cluster(3);
    cluster.run(10_000);
    const [leader] = cluster.leaders;
    const node = leader && cluster.nodes.get(leader);
    if (!leader || !node) throw new Error("no leader");
    cluster.effects.length = 0;
    const commands = [Uint8Array.of(1), Uint8Array.of(2)];
    node.step({ kind: "propose", id: 7, commands }, cluster.now);
    cluster.settle(leader);
    cluster.run(600);
    const outcomes = cluster.effects.flatMap(({ effects }) => effects.outcomes);
    expect(outcomes.map((outcome) => outcome.kind)).toEqual(["accepted"]);
    for (const id of cluster.nodes.keys()) {
      const applied = cluster.effects
        .filter(({ from }) => from === id)
        .flatMap(({ effects }) => effects.apply);
      expect(applied.map((entry) => entry.data[0])).toEqual([1, 2]);
    }
  });

  test("a read is ready once a majority has confirmed the leader", () => {
    const cluster = new Cluster(3);
    cluster.run(10_000);
    const [leader] = cluster.leaders;
    const node = leader && cluster.nodes.get(leader);
    if (!leader || !node) throw new Error("no leader");
    cluster.effects.length = 0;
    node.step({ kind: "read", id: 3 }, cluster.now);
    expect(node.take().reads).toEqual([]);
    node.step({ kind: "read", id: 4 }, cluster.now);
    cluster.run(600);
    const reads = cluster.effects.flatMap(({ effects }) => effects.reads);
    expect(reads.map((read) => read.kind === "ready" && read.id)).toEqual([3, 4]);
  });

  test.each([
    ["one of three voters in its term", 3, 0, true],
    ["one of three voters in another term", 3, -1, false],
    ["one of five voters", 5, 0, false],
  ])("a follower's request for a read confirms the leader: %s", (_, voters, later, isConfirmed) => {
    const cluster = new Cluster(voters);
    cluster.run(10_000);
    const [leader] = cluster.leaders;
    const [member] = [...cluster.nodes.keys()].filter((id) => id !== leader);
    const node = leader && cluster.nodes.get(leader);
    if (!node || !member) throw new Error("no leader");
    const { term, commit } = node.status();
    node.step({ kind: "read", id: 5, follower: { member, term: term + later } }, cluster.now);
    const answers = [{ kind: "ready", id: 5, index: commit }];
    expect(node.take().reads).toEqual(isConfirmed ? answers : []);
  });

  test("a round of reads asks no more voters than it needs, and the others if it takes long", () => {
    const cluster = new Cluster(3);
    cluster.run(10_000);
    const [leader] = cluster.leaders;
    const node = leader && cluster.nodes.get(leader);
    if (!node) throw new Error("no leader");
    const askedBy = (input: Input): string[] => {
      node.step(input, cluster.now);
      return node.take().sends.map(({ to }) => to);
    };
    const [first = "", ...more] = askedBy({ kind: "read", id: 1 });
    expect(more).toEqual([]);
    cluster.now += raftLimits.readPatienceMs;
    const all = askedBy({ kind: "tick" });
    expect(all).toHaveLength(2);
    const other = all.find((to) => to !== first) as MemberId; // one of the two
    const { instance, term } = node.status();
    const reply = { kind: "heartbeat-reply", instance, term, round: 1, isSlow: false } as const;
    node.step({ kind: "received", from: other, message: reply }, cluster.now);
    expect(node.take().reads).toMatchObject([{ kind: "ready", id: 1 }]);
    expect(askedBy({ kind: "read", id: 2 })).toEqual([other]);
  });
});
