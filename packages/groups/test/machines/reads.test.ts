import { expect, it } from "vitest";
import { defineMachine } from "../../src/index.ts";
import { at } from "../cluster.ts";
import { account } from "./account.ts";
import { Host, withHosts } from "./hosts.ts";

it.each([1, 2, 3])(
  "a new leader reads what its predecessor acknowledged (seed %i)",
  { tags: "slow" },
  (seed) =>
    withHosts(
      async (network) => {
        const members = await network.startAll(() => account());
        const leader = members.findIndex(({ when }) => when.isLeader().met);
        await at(members, leader).execute("withdraw", 10);
        at(network.hosts, leader).crash();
        const reads = members.toSpliced(leader, 1).map(async (member) => {
          await member.when.isLeader();
          return member.query("all");
        });
        expect(await Promise.any(reads)).toMatchObject({ value: 90, staleMs: 0 });
      },
      { seed },
    ),
);

it.each(["normal", "observer"] as const)(
  "a newcomer (%s) waits only until it has first caught up",
  { tags: "slow" },
  (participation) =>
    withHosts(async (network) => {
      const [member] = await network.startAll(() => account());
      await member.execute("withdraw", 10);
      const early = await new Host(network, 3).start(account(), { participation });
      expect((await early.query("all")).value).toBe(90);
      const late = await new Host(network, 3).start(account(), { participation });
      await late.when.online();
      for (const host of network.hosts) host.crash();
      await late.when.offline();
      for (const newcomer of [early, late]) expect((await newcomer.query("all")).value).toBe(90);
    }),
);

it("a member that has never found its group does not answer, also after a restart", () =>
  withHosts(async ({ hosts: [host] }) => {
    for (let start = 0; start < 2; start++) {
      const member = await host.start(account());
      await expect(member.query("all")).rejects.toMatchObject({ code: "NO_QUORUM" });
    }
  }));

it("a member that restarts from its folder answers without a quorum", () =>
  withHosts(async (network) => {
    const [member] = await network.startAll(() => account());
    await member.execute("withdraw", 10);
    await network.sleep(1_000);
    for (const host of network.hosts) host.crash();
    const alone = await network.hosts[0].start(account());
    expect(await alone.query("all")).toMatchObject({
      value: 90,
      staleMs: Number.POSITIVE_INFINITY,
    });
  }));

it("the answers of a member that hears its leader but lags grow stale", { tags: "slow" }, () =>
  withHosts(async (network) => {
    const machine = defineMachine("uploads", {
      initial: () => ({ count: 0 }),
      apply: { add: (state, _: string) => ++state.count },
      query: { all: (state) => state.count },
    });
    const members = await network.startAll(() => machine);
    const leads = members.findIndex(({ when }) => when.isLeader().met);
    const [lagging, host] = [at(members, (leads + 1) % 3), at(network.hosts, (leads + 1) % 3)];
    const partition = network.memory.partition([host.node.peer]);
    network.memory.reset(host.node.peer);
    for (let count = 0; count < 100; count++)
      await at(members, leads).execute("add", "x".repeat(50_000));
    network.memory.change({ bytesPerSecond: 1_000_000 });
    partition[Symbol.dispose]();
    await network.until(() => lagging.status.value.lag > 0, 60_000);
    const heardMs = network.world.elapsedMs;
    await network.until(() => lagging.status.value.lag < 50, 60_000);
    const { value, staleMs } = await lagging.query("all");
    expect(value).toBeLessThan(100);
    expect(staleMs).toBeGreaterThanOrEqual(network.world.elapsedMs - heardMs);
    await network.until(() => lagging.status.value.lag === 0, 60_000);
    expect((await lagging.query("all")).staleMs).toBeLessThan(1_000);
  }),
);
