import { describe, expect, it } from "vitest";
import { defineMachine, downloadSnapshot, uploadSnapshot } from "../../src/index.ts";
import { account } from "./account.ts";
import { Host, read, withHosts } from "./hosts.ts";

const [halted, diverged] = [["group.halted"], ["group.diverged"]];

/** A machine whose results do not show what it has stored. */
const secretive = (factor: number): ReturnType<typeof account> =>
  defineMachine("secretive", {
    initial: () => ({ total: 0 }),
    apply: {
      withdraw: (state, amount: number) => {
        state.total -= factor * amount;
        return 0;
      },
    },
    query: { all: (state) => state.total },
  });

describe.each([
  ["results", (fee: number) => account({ form: "create", fee })],
  ["states", secretive],
])("differing %s", (_, release) => {
  describe.each([
    ["idle", Number.POSITIVE_INFINITY],
    ["slow", 700],
    ["busy", 20],
  ])("in a group that is %s", (_pace, pauseMs) => {
    it.each([
      ["halt the member that the majority contradicts", [0, 0, 1], [[], [], halted]],
      ["are reported by all without a majority", [0, 1, 2], [diverged, diverged, diverged]],
    ])("%s within a minute", { tags: "slow" }, (_outcome, rules, expected) =>
      withHosts(async (network) => {
        const [member] = await network.startAll((host) => release(rules[host] ?? 0));
        const isReported = () => String(network.problems) === String(expected);
        const endMs = network.world.elapsedMs + 60_000;
        for (let dueMs = 0; !isReported() && network.world.elapsedMs < endMs; ) {
          if (network.world.elapsedMs >= dueMs) {
            await member.execute("withdraw", -10);
            dueMs = network.world.elapsedMs + pauseMs;
          }
          await network.sleep(20);
        }
        expect(network.problems).toEqual(expected);
        await member.execute("withdraw", -10);
      }),
    );
  });

  it("halt an observer that joins an idle group", { tags: "slow" }, () =>
    withHosts(async (network) => {
      const [member] = await network.startAll(() => release(0));
      await member.execute("withdraw", 10);
      await network.sleep(5_000);
      const observer = await new Host(network, 3).start(release(1), { participation: "observer" });
      await network.until(() => observer.status.value.state === "halted", 60_000);
      expect(network.problems).toEqual([[], [], []]);
    }),
  );

  it("are repaired by restoring the snapshot of one member", { tags: "slow" }, () =>
    withHosts(async (network) => {
      const members = await network.startAll(release);
      const [chosen] = members;
      await chosen.execute("withdraw", 10);
      const state = await read(chosen);
      await network.until(() => network.problems.flat().length === 3, 60_000);
      const { node } = network.hosts[0];
      await using client = await node.diagnostics.inspect(node.peer);
      const file: Uint8Array[] = [];
      for await (const part of downloadSnapshot(client, chosen.id)) file.push(part);
      await uploadSnapshot(client, chosen.id, file);
      await network.sleep(20_000);
      expect(network.problems).toEqual([[], [], []]);
      expect(await Promise.all(members.map(read))).toEqual([state, state, state]);
    }),
  );
});

it.each(["state", "results"])(
  "a restored member's own copy of a constant is no difference in its %s",
  { tags: "slow" },
  (place) =>
    withHosts(async (network) => {
      const free = { name: "free", features: ["mail"] };
      const Users = defineMachine("users", {
        initial: () => ({ plans: [] as (typeof free)[] }),
        apply: {
          signUp: ({ plans }) => {
            plans.push(free);
            return place === "results" ? plans : [];
          },
        },
        query: { all: ({ plans }) => plans },
      });
      const [member] = await network.startAll(() => Users);
      await member.execute("signUp");
      await (await network.hosts[2].start(Users)).execute("signUp");
      await network.sleep(10_000);
      expect(network.problems).toEqual([[], [], []]);
    }),
);
