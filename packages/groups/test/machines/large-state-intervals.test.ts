import { expect, it } from "vitest";
import { defineCustomMachine, defineMachine } from "../../src/index.ts";
import { ownEntry } from "../cluster.ts";
import { withHosts } from "./hosts.ts";

/** A machine with a text of this length, whose results do not show what it has stored. */
const padded = (characters: number, factor: number) =>
  defineMachine("padded", {
    initial: () => ({ total: 0, text: "x".repeat(characters) }),
    apply: {
      add: (state, amount: number) => {
        state.total += factor * amount;
      },
    },
  });

const thirdHasHalted = [[], [], ["group.halted"]];

it("under load, states of 100,000 characters are compared every 4,096 entries", () =>
  withHosts(async (network) => {
    const [member] = await network.startAll((host) => padded(100_000, host === 2 ? 2 : 1));
    await member.execute("add", 0);
    await network.sleep(5_000);
    /** Goes on for three seconds after the position, so that the log is not idle while hashes are exchanged. */
    const runPast = async (position: number): Promise<void> => {
      const length = position - member.status.value.applied;
      await Promise.all(Array.from({ length }, () => member.execute("add", 1, ownEntry())));
      for (let left = 30; left > 0; left--) {
        await member.execute("add", 1);
        await network.sleep(100);
      }
    };
    await runPast(4_000);
    expect(network.problems).toEqual([[], [], []]);
    await runPast(4_096);
    expect(network.problems).toEqual(thirdHasHalted);
  }));

it(
  "in an idle group, states of eight million characters are compared within five seconds",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      const [member] = await network.startAll((host) => padded(8_000_000, host === 2 ? 2 : 1));
      await member.execute("add", 0);
      await network.sleep(20_000);
      expect(network.problems).toEqual([[], [], []]);
      await member.execute("add", 1);
      await network.sleep(5_000);
      expect(network.problems).toEqual(thirdHasHalted);
    }),
);

it.each([
  ["on disk", 256, {}],
  ["in memory", 32, { storage: "memory" }],
] as const)(
  "with its log %s, a state of 100 kB is encoded every %i entries of 1 kB",
  { tags: "slow" },
  (_place, interval, options) =>
    withHosts(async (network) => {
      const encodedAt: number[] = [];
      let position = 0;
      const Large = defineCustomMachine("large", {
        create: () => ({
          snapshot: () => {
            encodedAt.push(position);
            return [new Uint8Array(100_000)];
          },
          restore: () => {},
        }),
        apply: {
          note: (_state, _text: string, context) => {
            position = context.position;
          },
        },
      });
      const member = await network.host.start(Large, {
        ...options,
        tuning: { snapshotEntries: 8 },
      });
      while (position < 600) {
        await member.execute("note", "x".repeat(1_000));
        await network.sleep(1);
      }
      const [before = 0, last = 0] = encodedAt.slice(-2);
      expect(last - before, `snapshots at ${encodedAt}`).toBe(interval);
    }),
);
