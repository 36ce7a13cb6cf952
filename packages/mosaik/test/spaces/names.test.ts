import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import { moveData, RetireAction } from "@mosaik/store/internal";
import { describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { call } from "../../../store/src/engine/operation.ts";
import { namesCollection } from "../../../store/src/engine/spaces/names.ts";
import { listNames } from "../../../store/src/server/names/operations.ts";
import { defineList, defineMap } from "../../src/index.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";
import { placesIn, type TwoSpaces, twoSpaces } from "./cluster.ts";

const schema = z.string();
const space = "events";
const AtHome = defineMap("coupons", { schema });
const InEvents = defineMap("coupons", { schema, space });

/** What the default space stores about names. */
async function recordsIn(node: TestNode): Promise<string[]> {
  const listing = call({ ...namesCollection, space: "default" }, listNames, {
    list: "entries",
    after: "",
  });
  const names = await node.data.client.run(listing);
  return names.map(({ name, recorded }) => `${name} in ${recorded}`);
}

/** Takes a backup of the default space, and returns a function that restores it. */
async function backUp({ cluster, home }: TwoSpaces): Promise<() => Promise<void>> {
  const { id } = home.dataNode?.group ?? expect.unreachable();
  const backup: Uint8Array[] = [];
  const saving = async () => {
    await using inspection = await home.diagnostics.inspect(home.peer);
    for await (const part of downloadSnapshot(inspection, id)) backup.push(part);
  };
  const restoring = async () => {
    await using inspection = await home.diagnostics.inspect(home.peer);
    await uploadSnapshot(inspection, id, backup);
  };
  await cluster.advanceUntil(saving());
  return () => cluster.advanceUntil(restoring());
}

test("two releases that create a map at once in different spaces get one map", async () => {
  const { cluster, node } = await twoSpaces();
  const other = await cluster.addNode();
  const maps = await Promise.all([node.open(AtHome), other.open(InEvents)]);
  const redeemed = await Promise.all(maps.map((map) => map.setIfAbsent("WELCOME", "used")));
  expect(redeemed.sort()).toEqual([false, true]);
});

test.each([
  [AtHome, InEvents],
  [InEvents, AtHome],
])(
  "an old handle writes to where its dropped map has been created again (%#)",
  { tags: "slow" },
  async (Old, New) => {
    const { cluster, node } = await twoSpaces();
    const old = await node.open(Old);
    await node.data.drop("coupons");
    await (await (await cluster.addNode()).open(New)).set("WELCOME", "used");
    expect(await old.setIfAbsent("WELCOME", "used")).toBe(false);
    expect(await placesIn(node)).toEqual([`coupons in ${New.space ?? "default"}`]);
  },
);

test("the writes that wait for a claim keep their order", { tags: "slow" }, async () => {
  const { cluster, node } = await twoSpaces([1, 20]);
  const Line = defineList("line", { schema: z.number(), space });
  const line = await node.open(Line);
  await node.data.drop("line");
  const pushes = [];
  for (let at = 0; at < 60; at++, await cluster.advance(5)) pushes.push(line.push(at));
  await cluster.advanceUntil(Promise.all(pushes));
  const values = [];
  for await (const value of line.values()) values.push(value);
  expect(values).toEqual([...pushes.keys()]);
});

test("a move takes the name of a collection that does not exist yet", {
  tags: "slow",
}, async () => {
  const { cluster, node, home } = await twoSpaces();
  await cluster.addNode({ space: "third" });
  await node.open(defineMap("clicks", { schema, space }));
  const request = { collections: ["clicks", "coupons"], to: "third" };
  await cluster.advanceUntil(moveData(node.data.client, request));
  await home.open(AtHome);
  expect(await placesIn(node)).toEqual(["clicks in third", "coupons in third"]);
});

test("the records of dropped collections are deleted, and no others", {
  tags: "slow",
}, async () => {
  const { cluster, node } = await twoSpaces();
  await node.open(InEvents);
  await node.open(defineMap("scratch", { schema, space }));
  await node.data.drop("scratch");
  await cluster.advance(300_000);
  expect(await recordsIn(node)).toEqual(["coupons in events"]);
});

test("a full default space records names until their reserve is used up", {
  tags: "slow",
}, async () => {
  const cluster = await createTestCluster({ dataNodes: 1, space: "default", quotaBytes: 2 ** 20 });
  onTestFinished(() => cluster.close());
  const node = await cluster.addNode();
  const filler = await node.open(defineMap("filler", { schema }));
  const fill = async () => {
    for (let at = 0; ; at++) await filler.set(`${at}`, "x".repeat(10_000));
  };
  await expect(fill()).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
  await cluster.addNode({ space });
  let created = 0;
  const create = async () => {
    for (; ; created += 100) {
      const names = Array.from({ length: 100 }, (_, at) => `${created + at}`.padEnd(120, "x"));
      await Promise.all(names.map((name) => node.open(defineMap(name, { schema, space }))));
    }
  };
  await expect(create()).rejects.toMatchObject({
    code: "QUOTA_EXCEEDED",
    data: { peer: (await cluster.leader()).peer },
  });
  expect(created).toBeGreaterThan(500);
  await (await node.lock("a")).release();
});

describe("an election without a candidate", () => {
  /** Leads once, and returns the space in which that happened. */
  async function lead(node: TestNode, options: { space?: string }): Promise<string> {
    const turn = new AbortController();
    const leading = node.lead("importer", () => turn.abort("done"), {
      ...options,
      signal: turn.signal,
    });
    expect(await leading.catch((reason: unknown) => reason)).toBe("done");
    const subject = { sort: "election", name: "importer" } as const;
    return node.data.client.spaceOf({ name: "", subject, space: "default", ...options });
  }

  test("stays in its space", { tags: "slow" }, async () => {
    const { cluster, node } = await twoSpaces();
    await cluster.advanceUntil(lead(node, {}));
    expect(await cluster.advanceUntil(lead(await cluster.addNode(), { space }))).toBe("default");
  });

  test("does not need the default space again", { tags: "slow" }, async () => {
    const { cluster, node, home } = await twoSpaces();
    await cluster.advanceUntil(lead(node, { space }));
    const late = await cluster.addNode();
    await cluster.advance(120_000);
    cluster.crash(home);
    expect(await cluster.advanceUntil(lead(late, { space }))).toBe(space);
  });
});

test("nothing is created while the default space is down", { tags: "slow" }, async () => {
  const { cluster, node, home } = await twoSpaces();
  const old = await node.open(InEvents);
  await node.data.drop("coupons");
  cluster.crash(home);
  const refusal = { code: "UNAVAILABLE", message: expect.stringContaining('space "default"') };
  await expect(node.open(defineMap("new", { schema, space }))).rejects.toMatchObject(refusal);
  await expect(old.set("a", "1")).rejects.toMatchObject(refusal);
  await cluster.restart(home);
  expect(await placesIn(node)).toEqual([]);
});

test("a restored default space creates nothing until it has read the names of the others", {
  tags: "slow",
}, async () => {
  const spaces = await twoSpaces();
  const { cluster, node, home, events } = spaces;
  const restore = await backUp(spaces);
  await (await node.open(InEvents)).set("WELCOME", "used");
  cluster.crash(events);
  await restore();
  await expect(home.open(AtHome)).rejects.toThrow('has not yet read the names in "events"');
  await cluster.restart(events);
  expect(await (await home.open(AtHome)).get("WELCOME")).toBe("used");
  await home.open(defineMap("orders", { schema }));
  expect(await placesIn(home)).toEqual(["coupons in events", "orders in default"]);
});

describe("when a space is retired", () => {
  async function threeSpaces() {
    const cluster = await createTestCluster({ space: ["default", space, "third"] });
    onTestFinished(() => cluster.close());
    const node = await cluster.addNode();
    await (await node.open(AtHome)).set("WELCOME", "used");
    const move = (to: string) =>
      cluster.advanceUntil(moveData(node.data.client, { collections: ["coupons"], to }));
    const retire = async (name: string) => {
      const planner = await cluster.leader();
      await using inspection = await planner.diagnostics.inspect(planner.peer);
      await cluster.advanceUntil(inspection.act(RetireAction, { space: name, force: true }));
      await cluster.advance(5_000);
    };
    const reopen = async () => (await cluster.addNode()).open(AtHome);
    return { move, retire, reopen };
  }

  test("a name that had been moved into it is free again", { tags: "slow" }, async () => {
    const { move, retire, reopen } = await threeSpaces();
    await move(space);
    await retire(space);
    expect(await (await reopen()).setIfAbsent("WELCOME", "new")).toBe(true);
  });

  test("a name that has passed through it is still found", { tags: "slow" }, async () => {
    const { move, retire, reopen } = await threeSpaces();
    await move(space);
    await move("third");
    await retire(space);
    expect(await (await reopen()).setIfAbsent("WELCOME", "new")).toBe(false);
  });
});
