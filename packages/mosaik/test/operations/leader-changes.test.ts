/** @module-tag slow */

import { StepDownAction } from "@mosaik/groups/internal";
import { defineMachine, GroupKey } from "mosaik";
import { watchNetwork } from "mosaik/operations";
import { expect, test } from "vitest";
import { Scene } from "../rights/scene.ts";

const Ledger = defineMachine("ledger", { initial: () => ({}), apply: { touch: () => {} } });
const key = GroupKey.of(new Uint8Array(32).fill(3));

test("an operator's transfers make no unstable leader, but those of a function of lead() do", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const startMember = async () => {
      const node = await scene.start();
      return {
        node,
        group: await node.groups.join(Ledger, { key, storage: "memory", founders: 3 }),
      };
    };
    const { node, group } = await startMember();
    const groups = [group, (await startMember()).group, (await startMember()).group];
    await Promise.all(groups.map(({ when }) => when.settled()));
    const tool = await scene.start();
    await tool.connect(node.addresses[0] ?? "");
    const titles = async (): Promise<string[]> => {
      using watch = watchNetwork(tool);
      return (await watch.settle()).problems.map(({ title }) => title);
    };

    // This member is asked as the leader and as a follower, which passes the request on.
    const inspection = await tool.diagnostics.inspect(node.peer);
    const { term } = group.status.value;
    for (let transfers = 0; transfers < 5; transfers++) {
      await inspection.act(StepDownAction, { group: group.id });
      await scene.world.sleep(1_000);
    }
    expect(group.status.value.term).toBe(term + 5);
    expect(await titles()).toEqual([]);

    const stop = new AbortController();
    for (const member of groups) {
      const giveWay = () => scene.world.sleep(5_000).then(() => member.transferLeadership());
      void member.lead(giveWay, { signal: stop.signal });
    }
    await scene.world.sleep(30_000);
    expect(await titles()).toContain("ledger keeps changing its leader");
    stop.abort();
  });
});
