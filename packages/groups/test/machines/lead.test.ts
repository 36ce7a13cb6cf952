import { onAbort } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import type { GroupLeadership } from "../../src/index.ts";
import { at, peerOfMember } from "../cluster.ts";
import { account } from "./account.ts";
import { withHosts } from "./hosts.ts";

const aborted = (signal: AbortSignal) => new Promise((resolve) => onAbort(signal, resolve));

it("each leadership has a run with its term, which begins when the run before it has ended", () =>
  withHosts(async (network) => {
    const members = await network.startAll(() => account());
    const leads = members.findIndex(({ when }) => when.isLeader().met);
    const [first, second] = [at(members, leads), at(members, (leads + 1) % 3)];
    const runs: GroupLeadership[] = [];
    const cleanedUp = Promise.withResolvers<void>();
    void first.lead(async (run) => {
      runs.push(run);
      await aborted(run.signal);
      await cleanedUp.promise;
    });
    const { term } = first.status.value;
    await network.until(() => runs.length === 1);
    await first.transferLeadership(peerOfMember(second));
    const next = await new Promise<GroupLeadership>((resolve) => void second.lead(resolve));
    expect(next.token).toBeGreaterThan(term);
    await aborted(at(runs, 0).signal);
    await second.transferLeadership(peerOfMember(first));
    await first.when.isLeader();
    await first.execute("withdraw", 1);
    expect(runs).toHaveLength(1);
    cleanedUp.resolve();
    await network.until(() => runs.length === 2);
    expect(runs.map(({ token }) => token)).toEqual([term, first.status.value.term]);
  }));

it("a throw is retried after growing pauses, a return ends nothing, and the leader stays", () =>
  withHosts(async (network) => {
    const member = await network.host.start(account());
    const runs: (GroupLeadership & { atMs: number })[] = [];
    void member.lead((run) => {
      if (runs.push({ ...run, atMs: network.world.elapsedMs }) < 6) throw new Error("not yet");
    });
    await network.sleep(30_000);
    expect(at(runs, 5).atMs - at(runs, 4).atMs).toBeGreaterThanOrEqual(800);
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([true, true, true, true, true, false]);
    expect(member.status.value).toMatchObject({ isLeader: true, term: at(runs, 0).token });
  }));

it.each(["signal", "handle", "node"] as const)(
  "the end of its %s rejects it once the run has ended",
  (what) =>
    withHosts(async (network) => {
      const member = await network.host.start(account());
      const stop = new AbortController();
      let state = "waiting";
      const run = async ({ signal }: GroupLeadership) => {
        state = "running";
        await aborted(signal);
        await network.sleep(100);
        if (what !== "handle") await member.execute("withdraw", 1);
        state = "ended";
      };
      const leading = member.lead(run, { signal: stop.signal });
      await network.until(() => state === "running", 60_000);
      if (what === "signal") stop.abort({ code: "ENOUGH" });
      else void (what === "node" ? network.host : member).close();
      await expect(leading).rejects.toMatchObject({
        code: what === "signal" ? "ENOUGH" : "CLOSED",
      });
      expect(state).toBe("ended");
    }),
);

it("a member that never leads waits until its node closes", () =>
  withHosts(async ({ host }) => {
    const observer = await host.start(account(), { participation: "observer" });
    const leading = observer.lead(() => {});
    await host.close();
    await expect(leading).rejects.toMatchObject({ code: "CLOSED" });
  }));
