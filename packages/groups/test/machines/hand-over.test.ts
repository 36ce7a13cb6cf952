import type { PeerId } from "@mosaik/primitives";
import { onAbort } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { StepDownAction } from "../../src/internal.ts";
import { at, peerOfMember } from "../cluster.ts";
import { Host, type HostNetwork, read, withHosts } from "./hosts.ts";
import { Notes, type NotesGroup, startTrio, type Trio } from "./notes.ts";

const aborted = (signal: AbortSignal) => new Promise((resolve) => onAbort(signal, resolve));
const never = new Promise<never>(() => {});

interface Run {
  readonly member: NotesGroup;
  readonly token: number;
  readonly signal: AbortSignal;
  readonly startMs: number;
  endMs?: number;
}

/** Lets members lead with a function that needs `stopMs` to finish its block once it is told to stop. */
async function sealOn(network: HostNetwork, members: readonly NotesGroup[], stopMs: number) {
  const runs: Run[] = [];
  const calls = members.map((member) =>
    member.lead(async ({ signal, token }) => {
      const run: Run = { member, token, signal, startMs: network.world.elapsedMs };
      runs.push(run);
      await aborted(signal);
      if (run !== runs[0]) return;
      await (stopMs === Number.POSITIVE_INFINITY ? never : network.sleep(stopMs));
      await member.execute("add", "last block");
      run.endMs = network.world.elapsedMs;
    }),
  );
  await network.until(() => runs.length === 1);
  return { runs, calls };
}

/** Holds the disk of a voter, which then answers heartbeats but cannot take over. */
async function holdDisk({ leader, nextHost }: Trio): Promise<Disposable> {
  const disk = Promise.withResolvers<"done">();
  nextHost.onCall = () => disk.promise;
  await leader.execute("add", "unsynced");
  return { [Symbol.dispose]: () => disk.resolve("done") };
}

async function startObserver(network: HostNetwork): Promise<NotesGroup> {
  const observer = await new Host(network, 3).start(Notes, { participation: "observer" });
  await observer.when.online();
  return observer;
}

/** Gives a node a handler that takes ten seconds to finish. */
function keepBusy(network: HostNetwork, { node }: Host): void {
  node.application.lifecycle.addWork(() => network.sleep(10_000));
}

const ways: Record<string, (trio: Trio, network: HostNetwork) => Promise<unknown>> = {
  "node.close() beside a slow handler": ({ leaderHost }, network) => {
    keepBusy(network, leaderHost);
    return leaderHost.close();
  },
  "SIGTERM beside a slow handler": ({ leaderHost }, network) => {
    keepBusy(network, leaderHost);
    return leaderHost.node["~termination"].advance("leave", 25_000);
  },
  "transferLeadership() on the leader": ({ leader }) => leader.transferLeadership(),
  "transferLeadership() on a follower": ({ next, third }) =>
    third.transferLeadership(peerOfMember(next)),
  "an operator's step-down": async ({ leader, leaderHost: { node } }) => {
    await using inspection = await node.diagnostics.inspect(node.peer);
    await inspection.act(StepDownAction, { group: leader.id });
  },
  "group.close()": ({ leader }) => leader.close(),
  "group.leave()": ({ leader }) => leader.leave(),
};

it.each(Object.entries(ways))(
  "in %s, the function finishes its block, and its successor starts at once",
  (_, handOver) =>
    withHosts(async (network) => {
      const trio = await startTrio(network);
      const { runs } = await sealOn(network, trio.members, 700);
      const startMs = network.world.elapsedMs;
      await handOver(trio, network);
      await network.until(() => runs.length > 1);
      const [former, successor] = [at(runs, 0), at(runs, 1)];
      expect(successor.member).not.toBe(former.member);
      expect(successor.startMs).toBeGreaterThanOrEqual(former.endMs ?? Number.NaN);
      expect(successor.startMs - startMs).toBeLessThan(700 + 500);
      expect(await read(trio.next)).toMatchObject([{ text: "last block", term: former.token }]);
    }),
);

it.each(Object.entries(ways))(
  "in %s, a listener of the signal can commit although the function has returned",
  (_, handOver) =>
    withHosts(async (network) => {
      const trio = await startTrio(network);
      const { term } = trio.leader.status.value;
      const save = () => trio.leader.execute("add", "saved").catch(() => {}); // it may close before the answer
      void trio.leader.lead(({ signal }) => signal.addEventListener("abort", save));
      await network.sleep(1);
      await handOver(trio, network);
      await network.until(() => trio.next.status.value.term > term);
      expect(await read(trio.next)).toMatchObject([{ text: "saved", term }]);
    }),
);

it("a reluctant leader lets its function finish before a normal voter takes over", () =>
  withHosts(async (network) => {
    const members = await network.startAll(() => Notes, { participation: "reluctant" });
    const { runs } = await sealOn(network, members, 700);
    const former = at(runs, 0);
    const normal = await at(network.hosts, (members.indexOf(former.member) + 1) % 3).start(Notes);
    const startMs = await new Promise<number>(
      (resolve) => void normal.lead(() => resolve(network.world.elapsedMs)),
    );
    expect(startMs).toBeGreaterThanOrEqual(former.endMs ?? Number.NaN);
    expect(await read(normal)).toMatchObject([{ text: "last block", term: former.token }]);
  }));

it("a closing leader passes over a member that is closing too", () =>
  withHosts(async (network) => {
    const { members, leaderHost, nextHost, third } = await startTrio(network);
    const { runs } = await sealOn(network, members, 100);
    for (const host of [leaderHost, nextHost]) keepBusy(network, host);
    const closed = Promise.all([leaderHost.close(), nextHost.close()]);
    await network.sleep(600);
    expect(runs.slice(1).map(({ member }) => member.me)).toEqual([third.me]);
    await closed;
  }));

it("a hand-over waits for five seconds at most", () =>
  withHosts(async (network) => {
    const { members, leader } = await startTrio(network);
    const { runs } = await sealOn(network, members, Number.POSITIVE_INFINITY);
    const startMs = network.world.elapsedMs;
    await leader.transferLeadership();
    await network.until(() => runs.length > 1);
    expect(at(runs, 1).startMs - startMs).toBeGreaterThanOrEqual(5_000);
    expect(at(runs, 1).startMs - startMs).toBeLessThan(5_500);
  }));

it("a transfer that is refused or changes nothing stops no function", () =>
  withHosts(async (network) => {
    const { members, leader, next, nextHost, third } = await startTrio(network);
    const observer = await startObserver(network);
    const { runs } = await sealOn(network, members, 0);
    await third.transferLeadership();
    for (const member of [leader, third]) await member.transferLeadership(peerOfMember(leader));
    await nextHost.close();
    const codeOf = (member: NotesGroup, to: PeerId) =>
      member.transferLeadership(to).catch((error) => error.code);
    expect(await codeOf(leader, peerOfMember(next))).toBe("UNAVAILABLE");
    expect(await codeOf(leader, peerOfMember(observer))).toBe("NOT_FOUND");
    // Only the leader knows better than an observer.
    expect(await codeOf(observer, peerOfMember(next))).toBe("TIMEOUT");
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([false]);
  }));

it.each(["leader", "follower", "observer"] as const)(
  "a failed transfer of the %s has its whole timeout after the wait, and the function starts again",
  (who) =>
    withHosts(async (network) => {
      const trio = await startTrio(network);
      const { leader, next, third } = trio;
      const asker =
        who === "observer" ? await startObserver(network) : { leader, follower: third }[who];
      const { runs, calls } = await sealOn(network, [leader], 4_000);
      using _held = await holdDisk(trio);
      const startMs = network.world.elapsedMs;
      const failure = asker.transferLeadership(peerOfMember(next)).catch((error) => error.code);
      expect(await Promise.race([failure, ...calls])).toBe("TIMEOUT");
      expect(network.world.elapsedMs - startMs).toBeGreaterThanOrEqual(4_000 + 10_000);
      expect(runs.map(({ token }) => token)).toEqual([at(runs, 0).token, at(runs, 0).token]);
      expect(at(runs, 1).startMs - startMs).toBeLessThan(4_000 + 3_500);
    }),
);

it("a transfer in a group without functions has only its usual timeout", () =>
  withHosts(async (network) => {
    const trio = await startTrio(network);
    using _held = await holdDisk(trio);
    const startMs = network.world.elapsedMs;
    const transfer = trio.third.transferLeadership(peerOfMember(trio.next));
    await expect(transfer).rejects.toMatchObject({ code: "TIMEOUT" });
    expect(network.world.elapsedMs - startMs).toBeCloseTo(10_000, -2);
  }));

it("a caller that gives up during the wait leaves the leader at work", () =>
  withHosts(async (network) => {
    const { members, leader } = await startTrio(network);
    const { runs } = await sealOn(network, members, 1_000);
    const stop = new AbortController();
    const transfer = leader.transferLeadership(undefined, { signal: stop.signal });
    stop.abort("enough");
    await expect(transfer).rejects.toBe("enough");
    await network.sleep(3_000);
    expect(runs.map(({ member }) => member.me)).toEqual([leader.me, leader.me]);
  }));

const ownRequests: Record<string, (leader: NotesGroup, signal: AbortSignal) => Promise<void>> = {
  "transferLeadership()": (leader, signal) => leader.transferLeadership(undefined, { signal }),
  "close()": (leader) => leader.close(),
  "leave()": (leader) => leader.leave(),
};

it.each(Object.entries(ownRequests))(
  "a function that calls %s itself is not waited for, unlike the others",
  (_, ask) =>
    withHosts(async (network) => {
      const { members, leader } = await startTrio(network);
      const { runs } = await sealOn(network, members, 700);
      const asked = Promise.withResolvers<void>();
      void leader.lead(({ signal }) => ask(leader, signal).then(asked.resolve, asked.reject));
      await network.within(700 + 500, asked.promise);
      await network.until(() => runs.length > 1);
      expect(at(runs, 1).startMs).toBeGreaterThanOrEqual(at(runs, 0).endMs ?? Number.NaN);
    }),
);

it("lead rejects after its function has ended if the handle closes during a transfer", () =>
  withHosts(async (network) => {
    const { leader } = await startTrio(network);
    const { runs, calls } = await sealOn(network, [leader], 700);
    leader.transferLeadership().catch(() => {}); // it ends with the handle
    await leader.close();
    await expect(at(calls, 0)).rejects.toMatchObject({ code: "CLOSED" });
    expect(at(runs, 0).endMs).toBeDefined();
  }));

describe("a member whose earlier run hangs", () => {
  const problemsOf = ({ node }: Host) => node.status.value.problems.map(({ name }) => name);

  it("gives way five seconds after it has become the leader, and has a problem until the run ends", () =>
    withHosts(async (network) => {
      const { leader, leaderHost } = await startTrio(network);
      const request = Promise.withResolvers<void>();
      void leader.lead(() => request.promise);
      await network.sleep(1);
      await leader.transferLeadership();
      await network.sleep(10_000);
      await leader.transferLeadership(peerOfMember(leader));
      await network.sleep(4_900);
      expect([leader.status.value.isLeader, problemsOf(leaderHost)]).toEqual([
        true,
        ["leader.hung"],
      ]);
      await network.sleep(600);
      expect(leader.status.value.isLeader).toBe(false);
      request.resolve();
      await network.until(() => problemsOf(leaderHost).length === 0, 100);
    }));

  it("gives way after a transfer that has failed", () =>
    withHosts(async (network) => {
      const trio = await startTrio(network);
      const { members, leader, next } = trio;
      const { runs } = await sealOn(network, members, Number.POSITIVE_INFINITY);
      using _held = await holdDisk(trio);
      leader.transferLeadership(peerOfMember(next)).catch(() => {});
      await network.until(() => runs.length > 1, 20_000);
      expect(problemsOf(trio.leaderHost)).toContain("leader.hung");
    }));

  it("gives way only once in five minutes if the runs of all members hang", () =>
    withHosts(async (network) => {
      const { members, leader } = await startTrio(network);
      for (const member of members) void member.lead(() => never);
      await network.sleep(1);
      for (const _ of members) {
        await members.find(({ when }) => when.isLeader().met)?.transferLeadership();
        await network.sleep(100);
      }
      const { term } = leader.status.value;
      await network.sleep(32_000);
      expect(leader.status.value.term - term).toBe(3);
      expect(network.hosts.map(problemsOf)).toEqual(members.map(() => ["leader.hung"]));
    }));
});
