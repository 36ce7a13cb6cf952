import { expect, it, vi } from "vitest";
import { Succession } from "../../src/member/membership/succession.ts";
import { peerOfMember } from "../cluster.ts";
import { withHosts } from "./hosts.ts";
import { startTrio } from "./notes.ts";

it.each([
  ["without", false],
  ["with", true],
])("a leader %s a function hands over to a member that has just woken up", (_, hasFunction) =>
  withHosts(async (network) => {
    const { leader, next, nextHost, third } = await startTrio(network);
    if (hasFunction) void leader.lead(({ signal }) => untilAborted(signal));
    await network.block(nextHost.node, 2_200);
    // The asker repeats its request only later, so this also holds for an asker that never does.
    await network.within(700, third.transferLeadership(peerOfMember(next)));
    expect(third.status.value.leader).toBe(next.me);
  }),
);

it("a transfer succeeds after pauses around an election timeout, at any phase of the heartbeats", () =>
  withHosts(async (network) => {
    const { leader, next, nextHost, third } = await startTrio(network);
    for (let pauseMs = 1_500; pauseMs <= 2_500; pauseMs += 100) {
      await network.sleep(1_000);
      await network.block(nextHost.node, pauseMs);
      await network.within(700, third.transferLeadership(peerOfMember(next)));
      await third.transferLeadership(peerOfMember(leader));
    }
  }));

it("a leader forgets a request whose target stays away, and stops no function for it", () =>
  withHosts(async (network) => {
    const { leader, next, nextHost, third } = await startTrio(network);
    const signals: AbortSignal[] = [];
    void leader.lead(({ signal }) => {
      signals.push(signal);
      return untilAborted(signal);
    });
    network.pause(nextHost.node);
    await network.sleep(2_200);
    const transfer = third.transferLeadership(peerOfMember(next));
    await expect(transfer).rejects.toMatchObject({ code: "TIMEOUT" });
    network.resume(nextHost.node);
    await network.sleep(5_000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  }));

// COMPAT(9b0124bb5): its leaders drop a request whose target has been silent.
it("a transfer succeeds although the leader drops the first request", () =>
  withHosts(async (network) => {
    const { next, third } = await startTrio(network);
    using handOver = vi.spyOn(Succession.prototype, "handOver").mockResolvedValueOnce();
    await network.within(2_000, third.transferLeadership(peerOfMember(next)));
    expect(handOver).toHaveBeenCalledTimes(2);
  }));

it("a follower's transfer that fails stops writes for one election timeout only", () =>
  withHosts(async (network) => {
    const { leader, next, nextHost, third } = await startTrio(network);
    const disk = Promise.withResolvers<"done">();
    nextHost.onCall = () => disk.promise;
    await leader.execute("add", "unsynced");
    const failure = third.transferLeadership(peerOfMember(next)).catch((error) => error.code);
    await network.sleep(2_600);
    for (let writes = 0; writes < 10; writes++) {
      await network.within(100, leader.execute("add", "later"));
      await network.sleep(500);
    }
    expect(await failure).toBe("TIMEOUT");
    disk.resolve("done");
  }));

function untilAborted(signal: AbortSignal) {
  return new Promise((resolve) => signal.addEventListener("abort", resolve));
}
