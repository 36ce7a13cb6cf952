import { expect, test } from "vitest";
import { inCluster, leaderOf } from "./cluster.ts";

test.each([-3_600_000, -60_000, 60_000, 3_600_000])(
  "a member whose clock was %d ms ahead takes part within seconds after it is right",
  { tags: "slow" },
  (skewMs) =>
    inCluster(async (cluster) => {
      const others = [await cluster.node(), await cluster.node()];
      const wrong = await cluster.node({ skewMs });
      const joining = [...others, wrong].map((node) => cluster.join(node, { founders: 3 }));
      await cluster.sleep(60_000);
      wrong.clock.step(-skewMs);
      const members = await cluster.within(5_000, Promise.all(joining));
      await cluster.until(() => members.every(({ status: { value } }) => value.online), 5_000);
      expect(await members[2]?.execute("add", 1)).toBe(1);
    }),
);

test.each([-3_600_000, 3_600_000])(
  "a node whose clock is %d ms ahead begins no second instance of a group, and joins it later",
  { tags: "slow" },
  (skewMs) =>
    inCluster(async (cluster) => {
      const right = await cluster.node();
      const member = await cluster.join(right);
      const wrong = await cluster.node({ skewMs });
      const joining = cluster.join(wrong);
      await cluster.sleep(60_000);
      expect(member.status.value.conflicts).toEqual([]);
      wrong.clock.step(-skewMs);
      const { status } = await joining;
      await cluster.until(() => status.value.instance === member.status.value.instance, 5_000);
    }),
);

test("terms of an in-memory group keep growing if all its members start again with earlier clocks", () =>
  inCluster(async (cluster) => {
    await cluster.node(); // remembers the others
    const nodes = [await cluster.node(), await cluster.node(), await cluster.node()];
    const termOf = async (all: typeof nodes): Promise<number> => {
      const joining = all.map((node) => cluster.join(node, { founders: 3 }));
      const members = await Promise.all(joining);
      await Promise.all(members.map(({ when }) => when.online()));
      return leaderOf(members).status.value.term;
    };
    const before = await termOf(nodes);
    await Promise.all(nodes.map((node) => node.close()));
    const again: typeof nodes = [];
    for (const node of nodes) {
      again.push(await cluster.node({ secretKey: cluster.keyOf(node), skewMs: -8_000 }));
    }
    expect(await termOf(again)).toBeGreaterThan(before);
  }));
