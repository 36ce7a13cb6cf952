import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineMachine, type GroupStatus, lanTimings } from "../src/index.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { inCluster, type Node, testKey } from "./cluster.ts";

const add = z.object({ add: z.number() });

/** Adds numbers. */
const First = defineMachine("sum", {
  command: add,
  create: () => {
    let total = 0;
    return {
      apply: (command) => {
        total += command.add;
        return total;
      },
      query: (_: "total") => total,
      snapshot: () => [encodeUtf8(String(total))],
      restore: (chunk) => {
        total = Number(decodeUtf8(chunk));
      },
      fingerprint: () => encodeUtf8(String(total)),
    };
  },
});

/** Counts in cents, and multiplies too. */
const Second = defineMachine("sum", {
  version: 2,
  previous: First,
  *migrate(chunks) {
    for (const chunk of chunks) yield encodeUtf8(`${Number(decodeUtf8(chunk)) * 100} cents`);
  },
  command: z.union([add, z.object({ times: z.number() })]),
  create: () => {
    let cents = 0;
    return {
      apply: (command) => {
        cents = "add" in command ? cents + 100 * command.add : cents * command.times;
        return cents / 100;
      },
      query: (_: "total") => cents / 100,
      snapshot: () => [encodeUtf8(`${cents} cents`)],
      restore: (chunk) => {
        cents = Number.parseInt(decodeUtf8(chunk), 10);
      },
      fingerprint: () => encodeUtf8(String(cents)),
    };
  },
});

const options = (storage = memoryStorage()) => ({
  key: testKey(),
  timings: lanTimings,
  founders: 3,
  storage,
  tuning: { snapshotEntries: 32, snapshotTrailing: 8 },
});

it("the previous version applies until all members know the next one; then all switch at one position", () =>
  inCluster(async (cluster) => {
    const nodes = await cluster.nodes(3);
    const storages = nodes.map(() => memoryStorage());
    const [n0, n1, n2] = nodes as [Node, Node, Node];
    const first = (node: Node, at: number) => node.groups.join(First, { ...options(storages[at]) });
    const second = (node: Node, at: number) =>
      node.groups.join(Second, { ...options(storages[at]) });
    const a = await second(n0, 0);
    const b = await second(n1, 1);
    const old = await first(n2, 2);
    await cluster.within(20_000, Promise.all([a, b, old].map((one) => one.when.online())));
    expect(new Set([a.id, b.id, old.id]).size).toBe(1);
    expect(await old.execute("add", 2)).toBe(2);
    expect(await a.execute("add", 3)).toBe(5);
    await expect(a.execute({ times: 2 })).rejects.toMatchObject({
      code: "INVALID_VALUE",
      message: expect.stringContaining("version 1 of 'sum'"),
    });
    for (let n = 0; n < 300; n++) await old.execute("add", 1);
    await cluster.sleep(2_000);
    const states = [a, b, old].map(({ status }) => status.value.state);
    expect(states).toEqual(["running", "running", "running"]);

    await old.close();
    const upgraded = await second(n2, 2);
    await cluster.within(20_000, upgraded.when.online());
    const isSwitched = async () => (await a.execute({ times: 2 }).catch(() => 0)) > 0;
    while (!(await isSwitched())) await cluster.sleep(100);
    expect(await upgraded.execute("add", 1)).toBe(611);
    for (const one of [a, b, upgraded]) {
      expect((await one.query("total", undefined, { consistency: "strong" })).value).toBe(611);
    }

    // A new member gets the state of the second version from a snapshot, and one of the old release stops.
    for (let n = 0; n < 100; n++) await a.execute("add", 1);
    const [n3, n4] = [await cluster.node(), await cluster.node()];
    const late = await n3.groups.join(Second, { ...options() });
    await cluster.within(20_000, late.when.online());
    expect((await late.query("total", undefined, { consistency: "strong" })).value).toBe(711);
    const outdated = await n4.groups.join(First, { ...options() });
    await expect(cluster.within(30_000, outdated.when.online())).rejects.toMatchObject({
      code: "INCOMPATIBLE",
    });
    const isHalted = ({ state }: GroupStatus) => state === "halted";
    await cluster.until(() => isHalted(outdated.status.value), 30_000);
    expect(outdated.status.value.reason).toMatch(
      /switched to version 2 .* install the new release/,
    );
  }));

it("a member with too many commands in flight announces its version later", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const alone = { ...options(), founders: 1 };
    const old = await node.groups.join(First, { ...alone });
    await old.execute("add", 0);
    await old.close();
    const group = await node.groups.join(Second, { ...alone });
    const sent = Array.from({ length: 4_096 }, () => group.execute("add", 1));
    await cluster.within(20_000, Promise.all(sent));
    while ((await group.execute({ times: 2 }).catch(() => 0)) === 0) await cluster.sleep(100);
    expect((await group.query("total")).value).toBe(8_192);
  }));

it("a version must follow its previous one, with the same name and codecs", () => {
  const { create } = First;
  expect(() => defineMachine("sum", { previous: First, create })).toThrow(RangeError);
  expect(() => defineMachine("other", { version: 2, previous: First, create })).toThrow(
    /same name and codecs/,
  );
});
