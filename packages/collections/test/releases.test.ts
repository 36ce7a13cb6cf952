import { memoryStorage } from "@mosaik/groups/memory";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineCollections, defineMap, type MapEvent } from "../src/index.ts";
import { inCluster } from "./cluster.ts";
import { range } from "./scenarios/play.ts";

const common = { durability: "memory", key: z.string() } as const;
const Old = defineMap("orders", {
  ...common,
  schema: z.object({ state: z.enum(["new", "paid"]) }),
});
const New = defineMap("orders", {
  ...common,
  schema: z.object({
    state: z.enum(["new", "paid", "refunded"]),
    email: z.string().default("none"),
  }),
});

it("a release with a wider schema runs beside members of the old one, and only these cannot read its values", () =>
  inCluster(async (cluster) => {
    const options = { founders: 3 };
    const [upgraded, ...others] = await Promise.all([
      cluster.writer(New, options),
      cluster.writer(Old, options),
      cluster.writer(Old, options),
    ]);
    const [old] = others;
    await cluster.online(upgraded, ...others);
    const ending = new AbortController();
    const events: MapEvent<string, unknown>[] = [];
    const watching = (async () => {
      for await (const change of old.watch({ signal: ending.signal })) {
        if (change.kind === "changed") events.push(...change.changes);
      }
    })();

    await upgraded.set("a", { state: "refunded", email: "a@example.org" });
    await upgraded.set("b", { state: "paid", email: "b@example.org" });
    const { previous } = await old.set("c", { state: "new" });
    expect(previous).toBeUndefined();
    // Members compare their states every 256 positions, and halt if these differ.
    let version = 0;
    for (const n of range(1, 300)) ({ version } = await old.set(`n${n % 3}`, { state: "new" }));
    await cluster.reach(version, upgraded, ...others);

    expect([upgraded, ...others].map(({ status }) => status.value.state)).toEqual(
      Array(3).fill("running"),
    );
    expect(new Set([upgraded, ...others].map(({ hash }) => hash)).size).toBe(1);
    expect(upgraded.get("a")).toEqual({ state: "refunded", email: "a@example.org" });
    expect(upgraded.get("c")).toEqual({ state: "new", email: "none" });
    expect(old.get("b")).toEqual({ state: "paid" });

    const unreadable = expect.objectContaining({
      code: "UNREADABLE_VALUE",
      message: expect.stringMatching(/cannot read the value of "a": .*state/),
      data: { key: "a" },
    });
    expect(() => old.get("a")).toThrow(unreadable);
    const entries = old.entries();
    expect(() => entries.next()).toThrow(unreadable);
    expect([...entries].length).toBe(5); // the same iterator continues
    const replaced = await old.set("a", { state: "paid" });
    expect(replaced.applied).toBe(true);
    expect(() => replaced.previous).toThrow(/cannot read the value/);

    ending.abort();
    await watching;
    const [first, second] = events;
    expect(first).toMatchObject({ kind: "set", key: "a" });
    expect(() => first?.kind === "set" && first.value).toThrow(unreadable);
    expect(second).toEqual({
      kind: "set",
      key: "b",
      value: { state: "paid" },
      previous: undefined,
    });
  }));

it("a comparison expects what its node reads, also if another release wrote it", () =>
  inCluster(async (cluster) => {
    const [upgraded, old] = await Promise.all([cluster.writer(New), cluster.writer(Old)]);
    await cluster.online(upgraded, old);
    await old.set("a", { state: "new" });
    await upgraded.read({ consistency: "strong" });
    const value = upgraded.get("a");
    const { applied } = await upgraded.compareAndSet("a", value, { state: "paid", email: "x" });
    expect(applied).toBe(true);
  }));

it("keys are trimmed once, in writes and in reads", () =>
  inCluster(async (cluster) => {
    const key = z.string().trim().toLowerCase();
    const value = z.string().trim();
    const definition = defineMap("users", { durability: "memory", key, schema: value });
    const users = await cluster.writer(definition);
    await cluster.online(users);
    await users.set(" ABC", " x ");
    expect([...users]).toEqual([["abc", "x"]]);
    expect([users.get("ABC "), users.has("Abc"), users.get("abc")]).toEqual(["x", true, "x"]);
    expect((await users.remove("ABC")).applied).toBe(true);
  }));

it("a new version of the updates applies once all members have it, and the data stays", () =>
  inCluster(async (cluster) => {
    const shared = { durability: "memory", key: z.string() } as const;
    const First = defineMap("visits", {
      ...shared,
      schema: z.number(),
      updates: { visit: (count = 0) => count + 1 },
    });
    const Second = defineMap("visits", {
      ...shared,
      version: 2,
      previous: First,
      schema: z.number(),
      updates: { visit: (count = 0) => count + 10, reset: () => 0 },
    });
    const options = () => ({ founders: 3, storage: memoryStorage() });
    const oldOptions = options();
    const oldNode = await cluster.node();
    const [a, b, old] = await Promise.all([
      cluster.writer(Second, options()),
      cluster.writer(Second, options()),
      cluster.writer(First, oldOptions, oldNode),
    ]);
    await cluster.online(a, b, old);
    await old.update("x", "visit", undefined);
    const { version } = await a.update("x", "visit", undefined);
    await cluster.reach(version, a, b, old);
    expect([a, b, old].map((each) => each.get("x"))).toEqual([2, 2, 2]);
    await expect(a.update("x", "reset", undefined)).rejects.toMatchObject({
      code: "REJECTED",
    });

    await old.close();
    const upgraded = await cluster.writer(Second, oldOptions, oldNode);
    await cluster.online(upgraded);
    const isReset = async () =>
      a.update("x", "reset", undefined).then(
        () => true,
        () => false,
      );
    while (!(await isReset())) await cluster.sleep(100);
    const last = await upgraded.update("x", "visit", undefined);
    await cluster.reach(last.version, a, b, upgraded);
    expect([a, b, upgraded].map((each) => each.get("x"))).toEqual([10, 10, 10]);
    expect(new Set([a, b, upgraded].map(({ hash }) => hash)).size).toBe(1);

    expect(() => defineMap("visits", { ...shared, previous: First, schema: z.number() })).toThrow(
      RangeError,
    );
    const other = { ...shared, version: 2, previous: First, schema: z.number() };
    expect(() => defineMap("other", other)).toThrow(
      /the previous version of "other" must have the same name/,
    );
  }));

it("a release that skipped a version never applies its own rules as those of the skipped one", () =>
  inCluster(async (cluster) => {
    const define = (version: number, previous?: typeof First) =>
      defineMap("visits", {
        durability: "memory",
        version,
        ...(previous && { previous }),
        schema: z.number(),
        updates: { visit: () => version },
      });
    const First = defineMap("visits", {
      durability: "memory",
      schema: z.number(),
      updates: { visit: () => 1 },
    });
    const options = () => ({ founders: 2, storage: memoryStorage() });
    const [second, third] = await Promise.all([
      cluster.writer(define(2, First), options()),
      cluster.writer(define(3, First), options()),
    ]);
    await cluster.online(second, third);
    await cluster.until(() => third.status.value.state === "halted", 20_000);
    expect(third.status.value.reason).toMatch(/switched to version 2 .* knows 1, 3/);
  }));

it("a group of collections without a previous version refuses a collection that has one", () => {
  const shared = {
    durability: "memory",
    key: z.string(),
    schema: z.number(),
  } as const;
  const First = defineMap("visits", shared);
  const Second = defineMap("visits", { ...shared, version: 2, previous: First });
  const group = { durability: "memory" } as const;
  const Before = defineCollections("site", { ...group, collections: { visits: First } });
  expect(() => defineCollections("site", { ...group, collections: { visits: Second } })).toThrow(
    /"visits" has a previous version, and the group "site" has none/,
  );
  const After = defineCollections("site", {
    ...group,
    version: 2,
    previous: Before,
    collections: { visits: Second },
  });
  expect(After.signature).toBe(Before.signature);
});
