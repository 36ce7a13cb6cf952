import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineCustomMachine, type GroupStatus, lanTimings } from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { inCluster, type Node, Tally, testKey } from "./cluster.ts";

/** Adds numbers. */
const First = defineCustomMachine("sum", {
  create: () => new Tally(),
  commands: { add: z.number() },
  apply: { add: (tally, amount) => (tally.total += amount) },
  query: { total: (tally) => tally.total },
});

class Cents {
  cents = 0;

  snapshot(): Uint8Array[] {
    return [encodeUtf8(`${this.cents} cents`)];
  }

  restore(chunk: Uint8Array): void {
    this.cents = Number.parseInt(decodeUtf8(chunk), 10);
  }

  fingerprint(): Uint8Array {
    return encodeUtf8(String(this.cents));
  }
}

/** Counts in cents, and multiplies too. */
const Second = defineCustomMachine("sum", {
  version: 2,
  previous: First,
  *migrate(chunks) {
    for (const chunk of chunks) yield encodeUtf8(`${Number(decodeUtf8(chunk)) * 100} cents`);
  },
  create: () => new Cents(),
  commands: { ...First.commands, times: z.number() },
  apply: {
    add: (state, amount) => {
      state.cents += 100 * amount;
      return state.cents / 100;
    },
    times: (state, factor) => {
      state.cents *= factor;
      return state.cents / 100;
    },
  },
  query: { total: ({ cents }) => cents / 100 },
});

const options = (storage = memoryStorage()) => ({
  key: testKey(),
  timings: lanTimings,
  founders: 3,
  storage,
  tuning: { snapshotEntries: 32, snapshotTrailing: 8 },
});

it(
  "the previous version applies until all members know the next one; then all switch at one position",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const nodes = await cluster.nodes(3);
      const storages = nodes.map(() => memoryStorage());
      const [n0, n1, n2] = nodes as [Node, Node, Node];
      const first = (node: Node, at: number) => node.groups.join(First, options(storages[at]));
      const second = (node: Node, at: number) => node.groups.join(Second, options(storages[at]));
      const a = await second(n0, 0);
      const b = await second(n1, 1);
      const old = await first(n2, 2);
      await cluster.within(20_000, Promise.all([a, b, old].map((one) => one.when.online())));
      expect(new Set([a.id, b.id, old.id]).size).toBe(1);
      expect(await old.execute("add", 2)).toBe(2);
      expect(await a.execute("add", 3)).toBe(5);
      await expect(a.execute("times", 2)).rejects.toMatchObject({
        code: "INCOMPATIBLE",
        detail: "rollout",
        message: expect.stringContaining('version 1 of the machine "sum"'),
      });
      for (let n = 0; n < 300; n++) await old.execute("add", 1);
      await cluster.sleep(2_000);
      const states = [a, b, old].map(({ status }) => status.value.state);
      expect(states).toEqual(["running", "running", "running"]);

      await old.close();
      const upgraded = await second(n2, 2);
      await cluster.within(20_000, upgraded.when.online());
      const isSwitched = async () => (await a.execute("times", 2).catch(() => 0)) > 0;
      while (!(await isSwitched())) await cluster.sleep(100);
      expect(await upgraded.execute("add", 1)).toBe(611);
      for (const one of [a, b, upgraded]) {
        expect((await one.query("total", undefined, { consistency: "strong" })).value).toBe(611);
      }

      // A new member gets the state of the second version from a snapshot, and one of the old release stops.
      for (let n = 0; n < 100; n++) await a.execute("add", 1);
      const [n3, n4] = [await cluster.node(), await cluster.node()];
      const late = await n3.groups.join(Second, options());
      await cluster.within(20_000, late.when.online());
      expect((await late.query("total", undefined, { consistency: "strong" })).value).toBe(711);
      const outdated = await n4.groups.join(First, options());
      await expect(cluster.within(30_000, outdated.when.online())).rejects.toMatchObject({
        code: "INCOMPATIBLE",
      });
      const isHalted = ({ state }: GroupStatus) => state === "halted";
      await cluster.until(() => isHalted(outdated.status.value), 30_000);
      expect(outdated.status.value.reason).toMatch(
        /switched to version 2 .* install the new release/,
      );
    }),
);

it("a node that was down at the switch accepts a new command as soon as it has restarted", () =>
  inCluster(async (cluster) => {
    const [server, web] = [await cluster.node(), await cluster.node()];
    const onDisk = () => options(memoryStorage({ disk: new MemoryDisk() }));
    const alone = { ...onDisk(), founders: 1 };
    const observing = { ...onDisk(), participation: "observer" as const };
    const old = await server.groups.join(First, alone);
    await old.execute("add", 1);
    const before = await web.groups.join(Second, observing);
    await before.execute("add", 2);
    await before.close();
    await old.close();
    const upgraded = await server.groups.join(Second, alone);
    await cluster.until(() => upgraded.status.value.machineVersion === 2, 20_000);

    const after = await web.groups.join(Second, observing);
    expect(await after.execute("times", 2)).toBe(6);
  }));

it("a member with too many commands in flight announces its version later", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const alone = { ...options(), founders: 1 };
    const old = await node.groups.join(First, alone);
    await old.execute("add", 0);
    await old.close();
    const group = await node.groups.join(Second, alone);
    const sent = Array.from({ length: 4_096 }, () => group.execute("add", 1));
    await cluster.within(20_000, Promise.all(sent));
    while ((await group.execute("times", 2).catch(() => 0)) === 0) await cluster.sleep(100);
    expect((await group.query("total")).value).toBe(8_192);
  }),
);

it("a version must follow its previous one, with the same name and codecs", () => {
  const rules = { create: () => new Tally(), apply: First.apply };
  expect(() => defineCustomMachine("sum", { previous: First, ...rules })).toThrow(RangeError);
  expect(() => defineCustomMachine("other", { version: 2, previous: First, ...rules })).toThrow(
    /same name and codecs/,
  );
});
