import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { createGroupKey, formatGroupKey } from "@mosaik/groups";
import type { Child } from "../processes/child.ts";
import type { Figures } from "../run-cases.ts";
import type { Site } from "../speed/systems.ts";
import { sum } from "../statistics.ts";
import type { BankCalls } from "./calls.ts";

type Member = Child<BankCalls>;
/** Measures one side. `scale` multiplies the load and the size of a large state. */
export type BankCase = (site: Site<BankCalls>, scale: number) => Promise<Figures>;

/** A snapshot of this many accounts has 12 MB. */
const manyAccounts = 300_000;
const pending = 128;

/** The cases whose state has an object for each account, by name. */
export const bankCases: Readonly<Record<string, BankCase>> = {
  "commands-cpu": cpuPerCall(150_000, (leader, count) =>
    leader.call("execute", { count, pending }),
  ),
  "query-page": cpuPerCall(10_000, (leader, count) => leader.call("query", count)),
  "watch-own": cpuPerCall(400, (leader, count) =>
    leader.call("watch", { query: "account", watchers: 1_000, count }),
  ),
  "watch-page": cpuPerCall(100, (leader, count) =>
    leader.call("watch", { query: "page", watchers: 200, count }),
  ),
  async pause(site, scale) {
    const { leader } = await startBank(site, 1, manyAccounts * scale);
    // The first snapshot is due at position 10,000.
    const { pauseMs } = await leader.call("execute", { count: 11_000 * scale, pending: 1 });
    return { pauseMs, memberMegabytes: (await leader.call("usage", null)).megabytes };
  },
  async restart(site, scale) {
    const [accounts, count] = [manyAccounts * scale, 300_000 * scale];
    const { leader, rejoin } = await startBank(site, 1, accounts);
    await leader.call("execute", { count, pending });
    await leader.kill();
    const again = site.start("member");
    const beforeUs = await cpuUsOf([again]);
    await rejoin(again, leader);
    assert.equal(await again.call("total", null), accounts + count);
    return { crashRestartCpuMs: ((await cpuUsOf([again])) - beforeUs) / 1e3 };
  },
  async "catch-up"(site, scale) {
    const [accounts, seen, missed] = [manyAccounts * scale, 100_000 * scale, 50_000 * scale];
    const { leader, members, rejoin } = await startBank(site, 3, accounts);
    const follower = members.find((member) => member !== leader);
    assert(follower);
    await leader.call("execute", { count: seen, pending });
    await follower.kill();
    await leader.call("execute", { count: missed, pending });
    const again = site.start("member");
    await again.call("usage", null); // waits until the program has loaded
    const [{ commands }, seconds] = await Promise.all([
      leader.call("execute", { pending: Math.ceil(pending * scale) }),
      rejoin(again, follower).finally(() => leader.call("stop", null)),
    ]);
    assert.equal(await again.call("total", null), accounts + seen + missed + commands);
    return { seconds };
  },
};

/** The leader of three members makes calls, after half as many to warm up. */
function cpuPerCall(
  calls: number,
  run: (leader: Member, count: number) => Promise<unknown>,
): BankCase {
  return async (site, scale) => {
    const { leader, members } = await startBank(site, 3, 1_000);
    const count = calls * scale;
    const cpuUsAfter = async (times: number): Promise<number> => {
      await run(leader, times);
      const totals = await Promise.all(members.map((member) => member.call("total", null)));
      assert.equal(new Set(totals).size, 1);
      return cpuUsOf(members);
    };
    const beforeUs = await cpuUsAfter(count / 2);
    return { allCpuUs: ((await cpuUsAfter(count)) - beforeUs) / count };
  };
}

async function cpuUsOf(members: readonly Member[]): Promise<number> {
  const usages = await Promise.all(members.map((member) => member.call("usage", null)));
  return sum(usages.map(({ cpuUs }) => cpuUs));
}

async function startBank(site: Site<BankCalls>, founders: number, accounts: number) {
  const members = Array.from({ length: founders }, () => site.start("member"));
  const seeds: string[] = [];
  const common = {
    network: `bank-${randomUUID()}`,
    key: formatGroupKey(createGroupKey()),
    founders,
  };
  const joinAt = (member: Member, at: number) =>
    member.call("join", {
      ...common,
      seeds: seeds.toSpliced(at, 1),
      dir: join(site.folder, String(at)),
    });
  for (const [at, member] of members.entries()) seeds.push(await joinAt(member, at));
  const leads = await Promise.all(members.map((member) => member.call("reach", "settled")));
  const leader = members[leads.indexOf(true)];
  assert(leader, "the group has no leader");
  await leader.call("fill", accounts);
  /** Gives a new process the folder of a killed member, and returns the seconds until it is online. */
  const rejoin = async (member: Member, killed: Member): Promise<number> => {
    const beganMs = performance.now();
    await joinAt(member, members.indexOf(killed));
    await member.call("reach", "online");
    return (performance.now() - beganMs) / 1e3;
  };
  return { leader, members, rejoin };
}
