import { expect, it } from "vitest";
import { z } from "zod";
import { defineMachine } from "../../src/index.ts";
import { raftLimits } from "../../src/raft/limits.ts";
import { peerOfMember } from "../cluster.ts";
import { account } from "./account.ts";
import { read, withHosts } from "./hosts.ts";

const First = defineMachine("sum", {
  commands: { add: z.object({ add: z.number() }) },
  initial: () => ({ total: 0 }),
  apply: { add: (state, { add }) => (state.total += add) },
  query: { all: (state) => state },
});

const Second = defineMachine("sum", {
  version: 2,
  previous: First,
  migrate: (old) => ({ ...old, origin: "migrated" }),
  commands: { add: z.object({ add: z.number().max(100), times: z.number().default(1) }) },
  initial: (): { total: number; origin: "new" | "migrated" } => ({ total: 50, origin: "new" }),
  apply: { add: (state, { add, times }) => (state.total += add * times) },
  query: { all: (state) => state },
});

it(
  "a command that is in flight at the switch gets the defaults and the limits of the version that applies it",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const [member] = await network.startAll((host) => (host === 2 ? First : Second));
      await member.execute("add", { add: 0 });
      await network.hosts[2].start(Second);
      const small: Promise<unknown>[] = [];
      const large: Promise<string>[] = [];
      while (!("origin" in (await member.query("all")).value)) {
        small.push(member.execute("add", { add: 1 }));
        large.push(
          member.execute("add", { add: 1_000 }).then(
            () => "applied",
            ({ code }) => code,
          ),
        );
        await network.sleep(0.5);
      }
      await Promise.all(small);
      const outcomes = await Promise.all(large);
      expect(outcomes).toContain("REJECTED");
      const total = small.length + 1_000 * outcomes.filter((one) => one === "applied").length;
      expect(await read(member)).toEqual({ total, origin: "migrated" });
    }),
);

it("a field that the version in force would strip is refused", { tags: "slow" }, () =>
  withHosts(async (network) => {
    await network.startAll(() => First);
    const member = await network.hosts[0].start(Second);
    await expect(member.execute("add", { add: 5, times: 0 })).rejects.toMatchObject({
      code: "INVALID_VALUE",
      message: expect.stringContaining("it would ignore input.times"),
    });
    await member.when.online();
    await network.sleep(10_000); // the members have different initial states, which is no divergence
    expect(await member.execute("add", { add: 5 })).toBe(5);
    await network.sleep(10_000);
    expect(network.problems).toEqual([[], [], []]);
  }),
);

it(
  "a new group, and a machine outside any group, begin with the latest version",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      expect(
        Second["~raw"]
          .create()
          .apply({ name: "add", input: { add: 2, times: 3 } }, { position: 1, term: 1 }),
      ).toBe(56);
      const [member] = await network.startAll(() => Second, { tuning: { snapshotEntries: 1 } });
      // This member restores a snapshot from before the first command.
      const restarted = await network.hosts[1].start(Second);
      await restarted.when.settled();
      expect(await member.execute("add", { add: 2, times: 3 })).toBe(56);
      expect(await read(restarted)).toEqual({ total: 56, origin: "new" });
      expect(await read(await network.hosts[2].start(Second))).toEqual({
        total: 56,
        origin: "new",
      });
    }),
);

it("migrate can replace an instance of a class that the previous version has stored", () =>
  withHosts(async (network) => {
    const Faulty = defineMachine("links", {
      initial: (): URL[] => [],
      apply: { add: (links, link: string) => links.push(new URL(link)) },
      query: { all: (links) => links.length },
    });
    const Repaired = defineMachine("links", {
      version: 2,
      previous: Faulty,
      migrate: (links) => links.map(String),
      initial: (): string[] => [],
      apply: { add: (links, link: string) => links.push(link) },
      query: { all: (links) => links },
    });
    await (await network.host.start(Faulty)).execute("add", "https://example.com/");
    const member = await network.host.start(Repaired);
    await network.sleep(10_000);
    expect([await read(member), network.host.problems]).toEqual([["https://example.com/"], []]);
  }));

it(
  "a leader whose results are disputed does not win by giving its state to a member that returns",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const options = { tuning: { snapshotEntries: 20, snapshotTrailing: 0, heldLogBytes: 0 } };
      const members = await network.startAll(
        (host) => account({ fee: host === 0 ? 1 : 0 }),
        options,
      );
      const [wrong, right] = members;
      await right.transferLeadership(peerOfMember(wrong));
      await wrong.when.isLeader();
      await network.hosts[2].close();
      await right.execute("withdraw", 1);
      await network.until(() => network.hosts[0].problems.length > 0, 60_000);
      for (let count = 0; count < 44; count++) await right.execute("withdraw", 1);
      const returned = await network.hosts[2].start(account(), options);
      await network.sleep(20_000);
      const states = [wrong, right, returned].map(({ status }) => status.value.state);
      expect(states).toEqual(["halted", "running", "running"]);
    }),
);

it("a command whose result cannot be encoded is not reported as rejected", () =>
  withHosts(async ({ host }) => {
    const member = await host.start(
      defineMachine("ring", {
        initial: (): unknown[] => [],
        apply: { close: (ring) => ring[ring.push(ring) - 1] },
        query: { all: (ring) => ring.length },
      }),
    );
    await expect(member.execute("close")).rejects.toMatchObject({
      code: "HANDLER_FAILED",
      message: expect.stringContaining("was applied"),
    });
    expect(await read(member)).toBe(1);
  }));

it.each([
  { others: First, total: 0 },
  { others: Second, total: 50 },
])(
  "commands that are sent before the members have met begin the group with their common version ($total)",
  ({ others, total }) =>
    withHosts(async ({ hosts }) => {
      const member = await hosts[0].start(Second);
      const results = [1, 2].map((add) => member.execute("add", { add }));
      for (const host of hosts.slice(1)) await host.start(others);
      expect(await Promise.all(results)).toEqual([total + 1, total + 3]);
    }),
);

it("the largest commands still fit while two versions would encode them differently", () =>
  withHosts(async (network) => {
    const Old = defineMachine("length", {
      commands: { measure: z.object({ text: z.string() }) },
      initial: () => ({}),
      apply: { measure: (_, { text }) => text.length },
    });
    const New = defineMachine("length", {
      version: 2,
      previous: Old,
      commands: { measure: z.object({ text: z.string(), unit: z.string().default("characters") }) },
      initial: () => ({}),
      apply: { measure: (_, { text }) => -text.length },
    });
    await network.startAll(() => Old);
    const member = await network.hosts[0].start(New);
    const length = raftLimits.commandBytesMax - 1_000;
    expect(await member.execute("measure", { text: "x".repeat(length) })).toBe(length);
  }));
