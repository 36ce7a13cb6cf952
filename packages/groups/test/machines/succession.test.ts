import { MosaikError, type PeerId } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { at, peerOfMember } from "../cluster.ts";
import { account } from "./account.ts";
import { withHosts } from "./hosts.ts";

it("leaders that hand over at once take turns, and a follower has nothing to hand over", () =>
  withHosts(async (network) => {
    const members = await network.startAll(() => account());
    const leader = () => members.findIndex(({ status }) => status.value.role === "leader");
    const turns = new Set<number>();
    for (const _ of members) {
      const former = at(members, leader());
      await former.transferLeadership();
      const { term } = former.status.value;
      await former.transferLeadership();
      expect(former.status.value.term).toBe(term);
      turns.add(leader());
    }
    expect([...turns].sort()).toEqual([0, 1, 2]);
  }));

it("a target that cannot lead is refused at once, and writes go on", { tags: "slow" }, () =>
  withHosts(async (network) => {
    const { hosts, world } = network;
    const [leader, , gone] = await network.startAll(() => account());
    await leader.transferLeadership(peerOfMember(leader));
    const reluctant = await hosts[1].start(account(), { participation: "reluctant" });
    await reluctant.when.settled();
    await hosts[2].close();
    await network.sleep(100);
    const startMs = world.elapsedMs;
    for (const member of [leader, reluctant]) {
      const codeOf = (to: string) =>
        member.transferLeadership(to as PeerId).catch((error) => error.code ?? error.name);
      expect(await codeOf(peerOfMember(gone))).toBe("UNAVAILABLE");
      expect(await codeOf(peerOfMember(reluctant))).toBe("REJECTED");
      expect(await codeOf("0".repeat(64))).toBe("NOT_FOUND");
      expect(await codeOf(gone.me)).toBe("TypeError");
    }
    await expect(leader.transferLeadership()).rejects.toMatchObject({ code: "UNAVAILABLE" });
    await leader.execute("withdraw", 1);
    expect(world.elapsedMs - startMs).toBeLessThan(500);
  }),
);

it("a transfer to a voter whose disk hangs times out, and stops writes only once", () =>
  withHosts(async (network) => {
    const [leader, stuck] = await network.startAll(() => account());
    await leader.transferLeadership(peerOfMember(leader));
    const disk = Promise.withResolvers<"done">();
    network.hosts[1].onCall = () => disk.promise;
    await leader.execute("withdraw", 1);
    const startMs = network.world.elapsedMs;
    const failure = leader.transferLeadership(peerOfMember(stuck)).catch((error) => error);
    await leader.execute("withdraw", 1);
    expect(network.world.elapsedMs - startMs).toBeLessThan(5_000);
    expect(await failure).toMatchObject({ code: "TIMEOUT" });
    disk.resolve("done");
  }));

const down = new Error("down");
const rollout = new MosaikError("INCOMPATIBLE", "not yet", { detail: "rollout" });

it.each([
  ["gives way after three throws over 30 seconds", [0, 15, 15], down, false],
  ["stays after two throws", [0, 31], down, true],
  ["stays after many throws in a short time", [0, 0, 0, 0, 0], down, true],
  ["stays if five minutes have passed between throws", [0, 0, 300], down, true],
  ["stays during a rollout", [0, 15, 15], rollout, true],
])("a leader %s", { tags: "slow" }, (_, runSeconds, error, stays) =>
  withHosts(async (network) => {
    const [leader] = await network.startAll(() => account());
    await leader.transferLeadership(peerOfMember(leader));
    const left = [...runSeconds];
    const working = Promise.withResolvers<void>();
    void leader.lead(async () => {
      const seconds = left.shift();
      if (seconds === undefined) return working.resolve();
      await network.sleep(seconds * 1_000);
      throw error;
    });
    await Promise.race([working.promise, leader.when.isFollower()]);
    expect([left, leader.status.value.isLeader]).toEqual([[], stays]);
  }),
);

it("a failing leader without a successor keeps trying, and reports a problem until it is stopped", () =>
  withHosts(async (network) => {
    const member = await network.host.start(account());
    const isReported = () =>
      network.host.node.status.value.problems.some(({ name }) => name === "handler.failing");
    const stop = new AbortController();
    const run = () => (isReported() ? stop.abort("enough") : Promise.reject(down));
    await expect(member.lead(run, { signal: stop.signal })).rejects.toBe("enough");
    await network.until(() => !isReported());
  }));

it.each([1, 2])(
  "a leader that names no target passes over a voter that has just frozen (%i)",
  (frozen) =>
    withHosts(async (network) => {
      const members = await network.startAll(() => account());
      const [leader] = members;
      await leader.transferLeadership(peerOfMember(leader));
      expect(leader.status.value.isLeader).toBe(true);
      const { node } = at(network.hosts, frozen);
      network.pause(node);
      await network.within(4_000, leader.transferLeadership());
      expect(leader.status.value.leader).toBe(at(members, 3 - frozen).me);
      network.resume(node);
    }),
);

it("a leader that was frozen does not depose its successor", { tags: "slow" }, () =>
  withHosts(async (network) => {
    const members = await network.startAll(() => account());
    for (const _ of members) {
      const leads = members.findIndex(({ status }) => status.value.isLeader);
      await network.block(at(network.hosts, leads).node, 9_000);
      const { term } = at(members, (leads + 1) % 3).status.value;
      await network.sleep(5_000);
      expect(members.map(({ status }) => status.value.term)).toEqual([term, term, term]);
    }
  }),
);
