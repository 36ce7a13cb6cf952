/** @module-tag slow */

import { equalBytes } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { noData } from "../src/raft/log.ts";
import { snapshotChunkBytesMax } from "../src/storage/port.ts";
import { at, type Cluster, inCluster, type Node } from "./cluster.ts";
import { Member as AnyMember } from "./grower.ts";

class Member extends AnyMember<Node> {}

interface Scene {
  readonly leader: Member;
  readonly others: readonly [Member, Member];
  /** Nodes that have not joined. */
  readonly late: Node;
  readonly later: Node;
}

/** A group of three with a state of a number of records, and a current snapshot at each member. */
async function scene(cluster: Cluster, records: number, tuning = {}): Promise<Scene> {
  const nodes = await cluster.nodes(5);
  const members = nodes.slice(0, 3).map((node) => new Member(node));
  await Promise.all(members.map((member) => member.join(3, { tuning })));
  await cluster.until(() => members.every(({ group }) => group.status.value.online), 20_000);
  const [any] = members;
  // A newcomer has its bond with the lowest peer id no sooner than its other bonds. If it had only the leader's when
  // the offer arrives, it would ask the leader for the first window of chunks, which is all of these states.
  await any?.group.transferLeadership(at(members.map(({ node }) => node.peer).sort(), 0));
  await any?.group.execute("grow", records);
  for (let count = 0; count < 40; count++) await any?.group.execute("grow", 0);
  await cluster.sleep(2_000);
  const leads = ({ group }: Member): boolean => group.status.value.role === "leader";
  const leader = members.find(leads);
  const [one, two] = members.filter((member) => !leads(member));
  const [late, later] = nodes.slice(3);
  if (!leader || !one || !two || !late || !later) throw new Error("no such group");
  return { leader, others: [one, two], late, later };
}

async function sameState(one: Member, other: Member): Promise<boolean> {
  const [a, b] = [await one.records(), await other.records()];
  return a.length === b.length && a.every((record, at) => equalBytes(record, b[at] ?? noData));
}

async function joins(cluster: Cluster, node: Node, from: Member, tuning = {}): Promise<Member> {
  const joiner = new Member(node);
  await joiner.join(3, { tuning });
  const { committed } = from.group.status.value;
  await cluster.within(120_000, joiner.group.when.committed(committed));
  expect(await sameState(joiner, from)).toBe(true);
  return joiner;
}

function stagedChunks({ group }: Member): number {
  const { catchUp } = group.status.value;
  return catchUp?.phase === "download" ? catchUp.done / snapshotChunkBytesMax : 0;
}

const slow = { bytesPerSecond: 2 * 1_024 * 1_024 };

describe("a member that joins a group with a large state", () => {
  it("fetches the state from the followers, in parallel, not from the leader", () =>
    inCluster(async (cluster) => {
      const { leader, others, late } = await scene(cluster, 48);
      await joins(cluster, late, leader);
      const chunks = leader.chunks;
      expect(chunks).toBe(13);
      expect(leader.reads).toBe(chunks); // for its hashes
      expect(others[0].reads + others[1].reads).toBe(chunks);
      for (const { reads } of others) expect(reads).toBeGreaterThan(4);
    }));

  it("continues with other members if one dies, lies, or is silent", () =>
    inCluster(async (cluster) => {
      const { leader, others, late, later } = await scene(cluster, 48);
      const [bad, good] = others;
      bad.instead = async (read) => (await read()).map((byte) => byte + 1);
      await joins(cluster, late, leader);
      expect(good.reads).toBeGreaterThanOrEqual(leader.chunks);
      bad.instead = () => new Promise(() => {});
      good.instead = (read, count) => {
        if (count > good.chunks + 4) cluster.kill(good.node);
        return read();
      };
      await joins(cluster, later, leader);
    }));

  it("continues its download if the leader dies and the next one offers the same snapshot", () =>
    inCluster(async (cluster) => {
      const { leader, others, late } = await scene(cluster, 80);
      const joiner = new Member(late);
      await joiner.join(3);
      const served = (): number => others[0].reads + others[1].reads;
      await cluster.until(() => stagedChunks(joiner) >= 8, 60_000);
      cluster.kill(leader.node);
      const [one] = others;
      await cluster.until(() => joiner.group.status.value.applied > 40, 60_000);
      expect(await sameState(joiner, one)).toBe(true);
      const hashed = leader.chunks;
      expect(served()).toBeLessThanOrEqual(leader.chunks + hashed + 8);
    }, slow));

  it("continues its download after all its bonds were lost", () =>
    inCluster(async (cluster) => {
      const { leader, others, late } = await scene(cluster, 80);
      const joiner = new Member(late);
      await joiner.join(3);
      const served = (): number => others[0].reads + others[1].reads;
      await cluster.until(() => stagedChunks(joiner) >= 8, 60_000);
      const rest = [leader, ...others].map(({ node }) => node.peer);
      const cut = cluster.memory.partition([late.peer], rest);
      await cluster.sleep(20_000);
      const readsBefore = served() + leader.reads;
      cut[Symbol.dispose]();
      await cluster.until(() => joiner.group.status.value.applied > 40, 60_000);
      expect(await sameState(joiner, leader)).toBe(true);
      expect(served() + leader.reads - readsBefore).toBeLessThanOrEqual(leader.chunks - 8);
    }, slow));

  it("catches up together with another one while commands and new snapshots are made", () =>
    inCluster(async (cluster) => {
      const { leader, others, late, later } = await scene(cluster, 80);
      let isOver = false;
      const writing = (async () => {
        while (!isOver) {
          await leader.group.execute("grow", 0);
          await cluster.sleep(10);
        }
      })();
      await Promise.all([late, later].map((node) => joins(cluster, node, leader)));
      isOver = true;
      await writing;
      expect(others[0].reads + others[1].reads).toBeGreaterThan(leader.chunks);
    }, slow));

  it("accepts only the chunks that the leader offered, also from the leader itself", () =>
    inCluster(async (cluster) => {
      const { leader, others, late } = await scene(cluster, 8);
      const changed: Member["instead"] = async (read) => (await read()).map((byte) => byte + 1);
      for (const other of others) other.instead = changed;
      leader.instead = (read, count) => (count > leader.chunks ? changed(read, count) : read());
      const joiner = new Member(late);
      await joiner.join(3);
      await cluster.sleep(10_000);
      expect(leader.reads).toBeGreaterThan(leader.chunks);
      expect(joiner.group.status.value.applied).toBe(0);
      await expect(joiner.records()).rejects.toMatchObject({ code: "NO_QUORUM" });
      leader.instead = (read) => read();
      await cluster.until(() => joiner.group.status.value.applied > 40, 60_000);
      expect(await sameState(joiner, leader)).toBe(true);
    }));
});
