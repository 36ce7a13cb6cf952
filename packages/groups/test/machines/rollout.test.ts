// Follows the procedures in docs/operations/groups.md.

import { expect, it } from "vitest";
import { switchReportMs } from "../../src/config.ts";
import { defineMachine } from "../../src/index.ts";
import { memoryStorage } from "../../src/storage/memory/index.ts";
import { peerOfMember } from "../cluster.ts";
import { withHosts } from "./hosts.ts";
import { backUp, restore, Till, TillWithTips, tillRules } from "./till.ts";

const asObserver = { participation: "observer" } as const;

it(
  "an observer that is upgraded first works throughout a rollout, and through the way back",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      await (await network.startAll(() => Till))[0].execute("sell", 900);
      const web = await network.host.start(TillWithTips, asObserver);
      expect(web.status.value.machineVersion).toBeUndefined();
      for (const host of network.hosts) {
        await web.execute("sell", 1);
        await expect(web.execute("tip", 7)).rejects.toThrow("version 1");
        expect(web.status.value.machineVersion).toBe(1);
        await (await host.start(TillWithTips)).when.settled();
      }
      await network.until(() => web.status.value.machineVersion === 2, 60_000);
      expect(await web.execute("tip", 50)).toBe(50);

      const TillWithoutTips = defineMachine("till", {
        ...tillRules,
        version: 3,
        previous: TillWithTips,
        migrate: ({ sales, tips }) => ({ sales: sales + tips }),
      });
      const back = await network.host.start(TillWithoutTips, asObserver);
      for (const host of network.hosts) {
        await back.execute("sell", 1);
        await (await host.start(TillWithoutTips)).when.settled();
      }
      await network.until(() => back.status.value.machineVersion === 3, 60_000);
      expect(await back.execute("sell", 0)).toBe(956);
      expect(network.problems).toEqual([[], [], []]);
    }),
);

it("an observer that was left out halts at the switch, until it is upgraded", () =>
  withHosts(async (network) => {
    await network.startAll(() => Till);
    const web = await network.host.start(Till, asObserver);
    await web.execute("sell", 900);
    await network.startAll(() => TillWithTips);
    await network.until(() => web.status.value.state === "halted", 60_000);
    await expect(web.execute("sell", 1)).rejects.toMatchObject({ code: "INCOMPATIBLE" });
    expect(await (await network.host.start(TillWithTips, asObserver)).execute("sell", 1)).toBe(901);
  }));

it("empty folders and an earlier backup bring the old release back", { tags: "slow" }, () =>
  withHosts(async (network) => {
    const { hosts } = network;
    const [old] = await network.startAll(() => Till);
    await old.execute("sell", 900);
    const earlier = await backUp(hosts[0], old.id);
    const [upgraded] = await network.startAll(() => TillWithTips);
    await network.until(() => upgraded.status.value.machineVersion === 2, 60_000);
    await upgraded.execute("sell", 50);
    const later = await backUp(hosts[0], old.id);
    await expect(hosts[0].start(Till)).rejects.toMatchObject({ code: "INCOMPATIBLE" });

    for (const host of hosts) await host.close();
    for (const { disk } of hosts) await memoryStorage({ disk }).destroy(old.id);
    const members = await network.startAll(() => Till);
    await expect(restore(hosts[0], old.id, later)).rejects.toThrow("version 2");
    await restore(hosts[0], old.id, earlier);
    await network.sleep(20_000);
    for (const handle of [...members, await network.host.start(Till, asObserver)])
      expect(await handle.execute("sell", 0)).toBe(900);
    expect(network.problems).toEqual([[], [], []]);
  }),
);

it("a problem names the member that holds the switch back for long", { tags: "slow" }, () =>
  withHosts(async (network) => {
    const { hosts } = network;
    const messages = () =>
      hosts
        .flatMap(({ node }) => node.status.value.problems)
        .filter(({ name }) => name === "group.switch-delayed")
        .map(({ message }) => message);
    const [, , old] = await network.startAll(() => Till);
    const { peer } = hosts[2].node;
    await old.execute("sell", 900);
    await (await hosts[0].start(TillWithTips)).when.settled();
    const member = await hosts[1].start(TillWithTips);
    await member.when.settled();
    await member.transferLeadership(peerOfMember(old)); // the leader need not know the new version itself
    await old.when.isLeader();
    await network.sleep(switchReportMs - 30_000);
    expect(messages()).toEqual([]);
    await network.sleep(40_000);
    expect(messages()).toEqual([expect.stringContaining(`${peer} runs a release without`)]);
    await hosts[2].close();
    await network.sleep(10_000);
    expect(messages()).toEqual([expect.stringContaining(`${peer} is a voter and is away`)]);
    await hosts[2].start(TillWithTips);
    await network.until(() => member.status.value.machineVersion === 2, 60_000);
    expect(messages()).toEqual([]);
  }),
);
