import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { expect, it } from "vitest";
import { defineCustomMachine, renewGroupKey } from "../src/index.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { Counter, counterRules, inCluster, type Node, testKey } from "./cluster.ts";

const Unchained = defineCustomMachine("counter", { version: 2, ...counterRules });
const incompatible = {
  "a version without `previous`": Unchained,
  "a chain without the first version": defineCustomMachine("counter", {
    version: 3,
    previous: Unchained,
    ...counterRules,
  }),
  "another codec": defineCustomMachine("counter", {
    ...counterRules,
    resultCodec: { ...Counter["~raw"].result.codec, id: "other" },
  }),
};
const refusal = {
  code: "INCOMPATIBLE",
  detail: "machine",
  message: expect.stringMatching(/began with version 1 .*`version`.*`previous`/),
};
const onDisk = () => memoryStorage({ disk: new MemoryDisk() });
const problemsOf = (node: Node) => node.status.value.problems.map(({ name }) => name);

it.each(Object.entries(incompatible))("a folder refuses %s, and stays as it is", (_, machine) =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const disk = new MemoryDisk();
    const storage = memoryStorage({ disk });
    const old = await cluster.join(node, { storage });
    await old.execute("add", 5);
    await expect(cluster.join(node, { storage, machine })).rejects.toMatchObject(refusal);
    await old.close();
    const files = disk.files(old.id);
    await expect(cluster.join(node, { storage, machine })).rejects.toMatchObject(refusal);
    expect(disk.files(old.id)).toEqual(files);
    expect(await (await cluster.join(node, { storage })).execute("add", 1)).toBe(6);
  }),
);

it.each([
  ["a durable newcomer", onDisk, "normal"],
  ["a newcomer in memory", memoryStorage, "normal"],
  ["an observer", memoryStorage, "observer"],
] as const)("%s halts if it cannot continue the state of a member", (_, storageOf, participation) =>
  inCluster(async (cluster) => {
    const [a, b] = [await cluster.node(), await cluster.node()];
    const holder = await cluster.join(a, { storage: storageOf() });
    await holder.execute("add", 5);
    const options = { storage: storageOf(), participation };
    const newcomer = await cluster.join(b, { ...options, founders: [b.peer], machine: Unchained });
    const pending = newcomer.execute("add", 1).catch((error: unknown) => error);
    await expect(newcomer.when.online()).rejects.toMatchObject(refusal);
    expect(await pending).toMatchObject(refusal);
    await expect(newcomer.query("total")).rejects.toMatchObject(refusal);
    expect(newcomer.when.online().met).toBe(false);
    expect(newcomer.status.value).toMatchObject({ state: "halted", instance: "" });
    expect(await holder.execute("add", 1)).toBe(6);
    expect(holder.status.value.members).toHaveLength(1);
    expect([a, b].map(problemsOf)).toEqual([[], ["group.halted"]]);

    await newcomer.close();
    const corrected = await cluster.join(b, options);
    await corrected.when.online();
    expect(await corrected.execute("add", 1)).toBe(7);
  }),
);

it(
  "a waiting newcomer halts when a member with a state appears, unless that lacks the key",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const [a, b] = [await cluster.node(), await cluster.node()];
      const storage = onDisk();
      const holder = await cluster.join(a, { storage });
      await holder.execute("add", 5);
      await holder.close();
      const newcomer = await cluster.join(b, { machine: Unchained, founders: 3 });
      const stranger = await cluster.join(a, { storage, key: renewGroupKey(testKey()) });
      await cluster.sleep(500);
      expect(newcomer.status.value.state).toBe("running");
      await stranger.close();
      await cluster.join(a, { storage });
      await expect(newcomer.when.online()).rejects.toMatchObject(refusal);
    }),
);

it(
  "two members that both hold a state keep it, and report each other until one stops",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const [a, b] = [await cluster.node(), await cluster.node()];
      const storage = onDisk();
      const before = await cluster.join(a, { storage });
      await before.execute("add", 5);
      await before.close();
      const other = await cluster.join(b, { machine: Unchained });
      await other.when.online();
      await other.execute("add", 70);
      const one = await cluster.join(a, { storage });
      await cluster.sleep(100_000);
      expect([a, b].map(problemsOf)).toEqual([["group.mismatch"], ["group.mismatch"]]);
      expect([await one.execute("add", 1), await other.execute("add", 1)]).toEqual([6, 71]);
      await other.close();
      await cluster.until(() => [a, b].flatMap(problemsOf).length === 0, 60_000);
    }),
);

it("two members without a state found nothing until one stops", () =>
  inCluster(async (cluster) => {
    const [a, b] = [await cluster.node(), await cluster.node()];
    const other = await cluster.join(b, { machine: Unchained, founders: 3 });
    const one = await cluster.join(a);
    await cluster.sleep(5_000);
    expect(one.status.value.reason).toContain("incompatible definition");
    for (const node of [a, b]) expect(problemsOf(node)).toContain("group.mismatch");
    await other.close();
    await one.when.online();
  }));

it("the copy of an observer stops no member", () =>
  inCluster(async (cluster) => {
    const [a, b] = [await cluster.node(), await cluster.node()];
    const old = await cluster.join(a);
    await (await cluster.join(b, { participation: "observer" })).when.online();
    await old.close();
    const next = await cluster.join(a, { machine: Unchained, founders: 3 });
    await cluster.sleep(15_000);
    expect(next.status.value.state).toBe("running");
  }));

it("the signature is the one that groups on disk have", () => {
  expect(Counter["~raw"].signature).toBe('version 1 (codecs "superjson/1" and "superjson/1")');
});
