import { expect, test } from "vitest";
import { z } from "zod";
import { defineMachine, Rejection } from "../../src/index.ts";
import { Host, read, withHosts } from "./hosts.ts";

const Bank = defineMachine("bank", {
  initial: () => ({ cents: 100 }),
  commands: { take: z.number() },
  apply: {
    take: (state, cents) => (state.cents -= cents),
    refuse: (_, reason: string): void => {
      throw new Rejection(reason);
    },
    transfer: (state, cents: number): void => {
      state.cents -= cents;
      throw new TypeError("the account of Ann is missing");
    },
    later: () => Promise.resolve(),
    unencodable: () => () => {},
  },
  query: { all: (state) => state.cents },
});

const failure = { code: "HANDLER_FAILED", retryable: false };
const reported = ["group.command-failed"];

test("only a Rejection is a refusal, and a throw says that the state may have changed", () =>
  withHosts(async ({ host }) => {
    const bank = await host.start(Bank);
    const refusal = { code: "REJECTED", data: { reason: "no" } };
    await expect(bank.execute("refuse", "no")).rejects.toMatchObject(refusal);
    // @ts-expect-error: the schema refuses it before a handler runs
    await expect(bank.execute("take", "30")).rejects.toMatchObject({ code: "INVALID_VALUE" });
    expect(host.problems).toEqual([]);

    const message = expect.stringContaining("the state may have changed");
    await expect(bank.execute("transfer", 30)).rejects.toMatchObject({ ...failure, message });
    expect(await read(bank)).toBe(70);
  }));

test("a Rejection without a text says what it needs", () => {
  // @ts-expect-error: the reason is missing
  expect(() => new Rejection()).toThrow("the reason of a Rejection must be a string");
});

test("in a batch, a failure outranks an earlier refusal, and the outcomes tell them apart", () =>
  withHosts(async ({ host }) => {
    const bank = await host.start(Bank);
    const refused = ["refuse", "no"] as const;
    const batch = bank.executeMany([refused, ["unencodable"], ["transfer", 30], ["take", 5]]);
    await expect(batch).rejects.toMatchObject({
      ...failure,
      message: expect.stringContaining("the state may have changed"),
      data: {
        outcomes: [
          { kind: "rejected", reason: "no" },
          { kind: "lost-result" },
          { kind: "failed" },
          { kind: "result", result: 65 },
        ],
      },
    });
    await expect(bank.executeMany([refused, ["unencodable"]])).rejects.toMatchObject(failure);
    await expect(bank.executeMany([["take", 5], refused])).rejects.toMatchObject({
      code: "REJECTED",
    });
  }));

test("each member names each failing command once, until five minutes after its last failure", () =>
  withHosts(async (network) => {
    const [bank] = await network.startAll(() => Bank);
    for (let left = 20; left > 0; left--) await bank.feed("transfer", 1);
    await expect(bank.execute("later")).rejects.toMatchObject(failure);
    await network.until(() => network.problems.flat().length === 6);
    for (const { node } of network.hosts) {
      const { problems } = node.status.value;
      expect(problems.map(({ facts }) => facts["command"]).sort()).toEqual(["later", "transfer"]);
      expect(JSON.stringify(problems)).not.toContain("Ann");
    }

    await network.sleep(200_000);
    await bank.feed("later");
    await network.sleep(101_000);
    expect(network.problems).toEqual([reported, reported, reported]);
    await network.sleep(200_000);
    expect(network.problems).toEqual([[], [], []]);
  }));

test("a follower that has fallen behind reports what it has missed", () =>
  withHosts(async (network) => {
    const banks = await network.startAll(() => Bank);
    const at = banks.findIndex(({ status }) => !status.value.isLeader);
    const [away, leader] = [network.hosts[at], banks.find(({ status }) => status.value.isLeader)];
    if (away === undefined || leader === undefined) throw new Error("the group has no leader");
    network.pause(away.node);
    await expect(leader.execute("transfer", 30)).rejects.toMatchObject(failure);
    await network.sleep(10_000);
    expect(away.problems).not.toContain("group.command-failed");
    network.resume(away.node);
    await network.until(() => away.problems.includes("group.command-failed"), 10_000);
  }));

test("a replay reports nothing, but the first command after a start does", () =>
  withHosts(async (network) => {
    const { host } = network;
    await expect((await host.start(Bank)).execute("transfer", 30)).rejects.toMatchObject(failure);
    expect(host.problems).toEqual(reported);

    host.kill();
    expect(await read(await host.start(Bank))).toBe(70);
    const observer = new Host(network);
    expect(await read(await observer.start(Bank, { participation: "observer" }))).toBe(70);
    expect([host.problems, observer.problems]).toEqual([[], []]);

    host.kill();
    const bank = await host.start(Bank);
    await expect(bank.execute("transfer", 30)).rejects.toMatchObject(failure);
    expect(host.problems).toEqual(reported);
    await bank.close();
    expect(host.problems).toEqual([]);
  }));
