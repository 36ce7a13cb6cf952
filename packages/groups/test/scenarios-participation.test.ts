import { describe, expect, it } from "vitest";
import { at, inCluster, leaderOf, peerOfMember } from "./cluster.ts";

describe("members that are not full voters", () => {
  it("an observer follows and sends commands, but never votes; alone it elects no leader", () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(2);
      const leader = await cluster.join(at(nodes, 0));
      const observer = await cluster.join(at(nodes, 1), { participation: "observer" });
      await cluster.within(15_000, observer.when.online());
      expect(await observer.execute("add", 2)).toBe(2);
      expect((await observer.query("total", undefined, { consistency: "strong" })).value).toBe(2);
      const { members, observers, bonds } = leader.status.value;
      expect(members.map(({ id }) => id)).toEqual([leader.me]);
      expect([observers, bonds.length]).toEqual([1, 0]);
      expect(observer.status.value.members.map(({ id }) => id)).toEqual([leader.me]);
      await leader.close();
      await cluster.until(() => !observer.status.value.online, 10_000);
      await cluster.sleep(20_000);
      expect(observer.status.value.leader).toBeUndefined();
      await expect(observer.execute("add", 1)).rejects.toMatchObject({ code: "NO_QUORUM" });
    }));

  it("an observer sees within a second that another member leads", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(4);
      const voters = await Promise.all(
        nodes.slice(1).map((node) => cluster.join(node, { founders: 3 })),
      );
      const observer = await cluster.join(at(nodes, 0), { founders: 3, participation: "observer" });
      await cluster.until(
        () => [...voters, observer].every(({ status }) => status.value.online),
        20_000,
      );
      const first = leaderOf(voters);
      const others = voters.filter((voter) => voter !== first);
      const closing = first.close();
      await cluster.until(() => others.some(({ status }) => status.value.role === "leader"));
      await cluster.until(() => observer.status.value.leader === leaderOf(others).me, 1_000);
      await closing;
    }),
  );

  it.each([
    { seed: 1, reluctant: [2] },
    { seed: 2, reluctant: [2] },
    { seed: 3, reluctant: [1, 2] },
  ])(
    "a reluctant member leads only if no other member can (seed $seed, $reluctant)",
    { tags: "slow" },
    ({ seed, reluctant }) =>
      inCluster(
        async (cluster) => {
          const nodes = await cluster.nodes(3);
          const participationOf = (index: number) =>
            reluctant.includes(index) ? ("reluctant" as const) : ("normal" as const);
          const members = await Promise.all(
            nodes.map((node, index) =>
              cluster.join(node, { founders: 3, participation: participationOf(index) }),
            ),
          );
          await cluster.until(() => members.every(({ status: { value } }) => value.online), 20_000);
          const first = at(members, 0);
          await leaderOf(members).transferLeadership(peerOfMember(first));
          await cluster.within(5_000, first.when.isLeader());
          await first.execute("add", 1);
          const rest = members.slice(1);
          // The member with the longer log must lead, whatever its priority.
          const { lastPosition } = first.status.value;
          await cluster.until(() =>
            rest.every(({ status: { value } }) => value.committed === lastPosition),
          );
          cluster.kill(at(nodes, 0));
          await cluster.until(
            () => rest.some(({ status: { value } }) => value.role === "leader"),
            10_000,
          );
          if (reluctant.length === 1) expect(leaderOf(rest)).toBe(at(rest, 0));
          expect(await at(rest, 1).execute("add", 1)).toBe(2);
        },
        { seed },
      ),
  );
});
