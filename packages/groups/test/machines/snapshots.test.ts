import { expect, it } from "vitest";
import { defineCustomMachine, defineMachine } from "../../src/index.ts";
import { type Host, read, withHosts } from "./hosts.ts";

const tuning = { snapshotEntries: 16, snapshotTrailing: 100 };

/** Lets work take time on a host, so that it is cut into slices and commands arrive in between. */
function slowDown({ node: { clock } }: Host): void {
  const monotonic = clock.monotonic.bind(clock);
  let workMs = 0;
  clock.monotonic = () => monotonic() + workMs++;
  clock.soon = (run) => void clock.after(5, run);
}

it("a generator may read the live state, reuse its buffer and yield chunks above 1 MiB", () =>
  withHosts(async (network) => {
    const chunkBytes = 1_100_000;
    const Counter = defineCustomMachine("counter", {
      create: () => {
        let count = 0;
        const restored: { bytes: number; number: number | undefined; count: number }[] = [];
        return {
          add: () => ++count,
          all: () => ({ count, restored }),
          *snapshot() {
            const buffer = new Uint8Array(chunkBytes);
            for (const number of [0, 1]) yield buffer.fill(number).fill(count, -1);
          },
          restore: (chunk: Uint8Array) => {
            count = chunk.at(-1) ?? 0;
            restored.push({ bytes: chunk.length, number: chunk[0], count });
          },
        };
      },
      apply: { add: (state) => state.add() },
      query: { all: (state) => state.all() },
    });
    const member = await network.host.start(Counter, { tuning });
    slowDown(network.host);
    for (let count = 0; count < 24; count++) await member.execute("add");
    await network.sleep(2_000);
    network.host.crash();
    const { count, restored } = await read(await network.host.start(Counter));
    expect(count).toBe(24);
    const chunk = { bytes: chunkBytes, count: restored[0]?.count };
    expect(restored).toEqual([0, 1].map((number) => ({ ...chunk, number })));
  }));

it(
  "a command that arrives during a sliced snapshot or hash gets into neither",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      let applied = 0;
      const Wide = defineMachine("wide", {
        initial: () => ({
          first: { count: 0 },
          wide: new Uint8Array(1_200_000),
          last: { count: 0 },
        }),
        apply: {
          add: ({ first, last }) => {
            applied++;
            first.count++;
            last.count++;
          },
        },
        query: { all: ({ first, last }) => [first.count, last.count] },
      });
      const [member] = await network.startAll(() => Wide, { tuning });
      const slow = network.hosts[2];
      slowDown(slow);
      // The state is hashed at position 64, and wherever the log rests for a second.
      for (let count = 0; count < 80; count++) await member.execute("add");
      await network.sleep(10_000);
      expect(network.problems).toEqual([[], [], []]);
      slow.crash();
      applied = 0;
      expect(await read(await slow.start(Wide))).toEqual([80, 80]);
      expect(applied).toBeLessThan(80);
    }),
);
