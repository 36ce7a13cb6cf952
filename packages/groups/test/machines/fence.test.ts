import { adoptWork, outside } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { type HostNetwork, read, withHosts } from "./hosts.ts";
import { Notes, type NotesGroup, startTrio } from "./notes.ts";

const texts = async (member: NotesGroup) => (await read(member)).map(({ text }) => text);
const outcomeOf = (sent: Promise<unknown>) => sent.catch((error: unknown) => error);
const refusal = { code: "CLOSED", message: expect.stringContaining("node.outside()") };

/** Runs some code in a function of `lead` once the returned function is called. */
async function inLead<Result>(
  network: HostNetwork,
  member: NotesGroup,
  code: () => Promise<Result>,
): Promise<() => Promise<Result>> {
  const [begin, result] = [Promise.withResolvers<void>(), Promise.withResolvers<Result>()];
  void member.lead(async () => result.resolve(await begin.promise.then(code)));
  await network.sleep(1);
  return () => {
    begin.resolve();
    return result.promise;
  };
}

it.each(["execute", "feed"] as const)(
  "%s() of a former leader's function is refused, unless it is sent outside",
  { tags: "slow" },
  (method) =>
    withHosts(async (network) => {
      const { leader, next } = await startTrio(network);
      const go = await inLead(network, leader, async () => {
        await outside(() => leader.execute("add", "receipt"));
        return outcomeOf(leader[method]("add", "stale"));
      });
      await leader.transferLeadership();
      expect(await go()).toMatchObject(refusal);
      expect(await texts(next)).toEqual(["receipt"]);
    }),
);

it("a former leader repeats a shared entry without its fenced commands", { tags: "slow" }, () =>
  withHosts(async (network) => {
    const { leader, leaderHost, next } = await startTrio(network);
    const plain = (text: string) => outside(() => leader.execute("add", text));
    const go = await inLead(network, leader, () =>
      Promise.all([plain("before"), outcomeOf(leader.execute("add", "stale")), plain("after")]),
    );
    const { node } = leaderHost;
    network.pause(node);
    await next.when.leaderChanged();
    await next.execute("add", "successor");

    // The former leader appends the entry before it hears of its successor.
    const stalls = network.hosts.map((host) => network.memory.stall(node.peer, host.node.peer));
    network.resume(node);
    const { lastPosition } = leader.status.value;
    const outcomes = go();
    await network.until(() => leader.status.value.lastPosition > lastPosition);
    for (const stall of stalls) stall[Symbol.dispose]();
    expect(await outcomes).toMatchObject([2, refusal, 3]);
    expect(await texts(next)).toEqual(["successor", "before", "after"]);
  }),
);

it(
  "a command that entered the log in its term gets its result after the leadership has ended",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const { leader, leaderHost, next } = await startTrio(network);
      const go = await inLead(network, leader, () => leader.execute("add", "in time"));
      const { lastPosition } = next.status.value;
      const result = go();
      while (next.status.value.lastPosition === lastPosition) await network.sleep(1);
      network.pause(leaderHost.node);
      await next.when.leaderChanged();
      network.resume(leaderHost.node);
      expect(await result).toBe(1);
    }),
);

it("all code that a function has started stays fenced, except handlers with a lease of their own", () =>
  withHosts(async (network) => {
    const { leader, next } = await startTrio(network);
    const late = Promise.withResolvers<void>();
    const send = (text: string) => outcomeOf(late.promise.then(() => leader.execute("add", text)));
    const outcomes: unknown[] = [];
    void leader.lead(({ signal }) => {
      const work = { name: "the worker", signal, close() {} };
      outcomes.push(
        adoptWork({ ...work, hasOwnLease: true })?.runHandler(() => send("job")),
        adoptWork(work)?.runHandler(() => send("handler")),
        send("timer"),
      );
      adoptWork(work)?.runHandler(() => void outcomes.push(send("timer of a handler")));
      signal.addEventListener("abort", () => outcomes.push(send("listener")));
    });
    await network.until(() => outcomes.length > 0);
    await leader.transferLeadership();
    late.resolve();
    expect(await Promise.all(outcomes)).toMatchObject([1, refusal, refusal, refusal, refusal]);
    expect(await texts(next)).toEqual(["job"]);
  }));

it("commands that are still refused after the time of a hand-over are a problem", () =>
  withHosts(async (network) => {
    const { leader, leaderHost } = await startTrio(network);
    const [soon, late] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const outcomes: unknown[] = [];
    void leader.lead(() => {
      for (const { promise } of [soon, late])
        outcomes.push(outcomeOf(promise.then(() => leader.execute("add", "stale"))));
    });
    await network.until(() => outcomes.length > 0);
    await leader.transferLeadership();
    await network.sleep(4_000);
    soon.resolve();
    expect([await outcomes[0], leaderHost.problems]).toMatchObject([refusal, []]);
    await network.sleep(1_000);
    late.resolve();
    const message = expect.stringContaining("shared sockets, servers and timers in node.outside()");
    expect(await outcomes[1]).toMatchObject({ code: "CLOSED", message });
    expect(leaderHost.node.status.value.problems).toMatchObject([
      { name: "group.commands-fenced", message },
    ]);
    await leader.close();
    expect(leaderHost.problems).toEqual([]);
  }));

it("code of a former leader stays fenced after its node has joined the group anew", () =>
  withHosts(async (network) => {
    const { host } = network;
    let member = await host.start(Notes);
    await member.when.isLeader();
    const go = await inLead(network, member, () => outcomeOf(member.execute("add", "stale")));
    await member.close();
    member = await host.join(Notes);
    await member.execute("add", "fresh");
    await network.sleep(5_000);
    expect(await go()).toMatchObject(refusal);
    expect(await texts(member)).toEqual(["fresh"]);
    expect(host.problems).toEqual(["group.commands-fenced"]);
  }));

it("a command that was sent in its term and is refused much later is no problem", () =>
  withHosts(async (network) => {
    const { leader, leaderHost, next } = await startTrio(network);
    const go = await inLead(network, leader, () => outcomeOf(leader.execute("add", "cut off")));
    const { peer } = leaderHost.node;
    const stalls = network.hosts.map((host) => network.memory.stall(peer, host.node.peer));
    const outcome = go();
    await network.until(() => !leader.status.value.isLeader);
    await network.sleep(5_500);
    await next.execute("add", "successor");
    for (const stall of stalls) stall[Symbol.dispose]();
    expect(await outcome).toMatchObject(refusal);
    expect(leaderHost.problems).not.toContain("group.commands-fenced");
  }));

it("fenced commands share a log entry with each other and with other commands", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(Notes);
    const send = () => member.execute("add", "note");
    const sendAll = () => Array.from({ length: 16 }, (_, n) => (n % 4 ? send() : outside(send)));
    await new Promise((resolve) => void member.lead(() => resolve(Promise.all(sendAll()))));
    const positions = (await read(member)).map(({ position }) => position);
    expect([positions.length, new Set(positions).size]).toEqual([16, 1]);
  }));

it("a command that is too large names the recipe for large blocks", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(Notes);
    await expect(member.execute("add", "x".repeat(600_000))).rejects.toMatchObject({
      code: "TOO_LARGE",
      message: expect.stringContaining('"Commit a large block in parts"'),
    });
  }));
