import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineMachine, readSnapshot } from "../../src/index.ts";
import { fieldPathsOf } from "../../src/machine/outline.ts";
import { testKey } from "../cluster.ts";
import { withHosts } from "./hosts.ts";
import { backUp, restore, Till, TillWithTips, tillRules } from "./till.ts";

const WithField = defineMachine("till", { ...tillRules, initial: () => ({ sales: 0, tips: 0 }) });
const WithCommand = defineMachine("till", {
  ...tillRules,
  commands: { ...tillRules.commands, refund: z.number() },
  apply: { ...tillRules.apply, refund: (state, cents) => (state.sales -= cents) },
});
/** Another version 2 than `TillWithTips`. */
const Faulty = defineMachine("till", { ...tillRules, version: 2, previous: Till });

const refusal = (text: string) => ({
  code: "INCOMPATIBLE",
  detail: "machine",
  message: expect.stringContaining(text),
});

describe.each(["close", "crash"] as const)("after a %s, a folder", (end) => {
  it("refuses a new field or command without a new version, and stays as it is", () =>
    withHosts(async ({ host }) => {
      const old = await host.start(Till);
      await old.execute("sell", 900);
      await host[end]();
      const files = host.disk.files(old.id);
      await expect(host.start(WithField)).rejects.toMatchObject(refusal('adds the field "tips"'));
      await expect(host.start(WithCommand)).rejects.toMatchObject(
        refusal('adds the command "refund"'),
      );
      expect(host.disk.files(old.id)).toEqual(files);
      expect(await (await host.start(Till)).execute("sell", 1)).toBe(901);
    }));

  it("refuses a change of the version to which its group has switched", () =>
    withHosts(async (network) => {
      const { host } = network;
      await (await host.start(Till)).execute("sell", 900);
      await host.start(TillWithTips);
      await network.sleep(10_000);
      await host[end]();
      await expect(host.start(Faulty)).rejects.toMatchObject(refusal('lacks the command "tip"'));
      expect(await (await host.start(TillWithTips)).execute("tip", 50)).toBe(50);
    }));
});

it("the queries and the order of the fields may change", () =>
  withHosts(async (network) => {
    const [member] = await network.startAll(() => WithField);
    await member.execute("sell", 900);
    const Reordered = defineMachine("till", {
      ...tillRules,
      initial: () => ({ tips: 0, sales: 0 }),
      query: { tips: (state) => state.tips },
    });
    expect(await (await network.hosts[0].start(Reordered)).execute("sell", 1)).toBe(901);
  }));

it.each(["normal", "observer"] as const)(
  "a newcomer (%s) with another field or command halts, and can then run the right release",
  { tags: "slow" },
  (participation) =>
    withHosts(async (network) => {
      const { host } = network;
      const [member] = await network.startAll(() => Till);
      await member.execute("sell", 900);
      const one = await host.start(WithField, { participation });
      await expect(one.when.online()).rejects.toMatchObject(refusal("has other fields"));
      const other = await host.start(WithCommand, { participation });
      await expect(other.when.online()).rejects.toMatchObject(refusal("has other commands"));
      expect(network.problems).toEqual([[], [], []]);
      expect(await (await host.start(Till, { participation })).execute("sell", 1)).toBe(901);
    }),
);

it("a node refuses a second handle with other fields", () =>
  withHosts(async ({ host }) => {
    await host.start(Till);
    const second = host.node.groups.join(WithField, { key: testKey() });
    await expect(second).rejects.toMatchObject(refusal('adds the field "tips"'));
  }));

it(
  "a faulty version that is not in force halts nobody, and can be corrected under its number",
  { tags: "slow" },
  () =>
    withHosts(async (network) => {
      await network.startAll(() => Till);
      await (await network.hosts[0].start(Faulty)).execute("sell", 900);
      const newcomer = await network.host.start(TillWithTips);
      await network.sleep(20_000);
      expect(network.host.problems).toContain("group.mismatch");
      expect(newcomer.status.value.state).toBe("running");
      await (await network.hosts[0].start(Till)).when.online();
      await network.startAll(() => TillWithTips);
      await network.until(() => newcomer.status.value.machineVersion === 2, 60_000);
      expect(await newcomer.execute("sell", 1)).toBe(901);
    }),
);

it("members that disagree on the next version do not switch to it", { tags: "slow" }, () =>
  withHosts(async (network) => {
    const { hosts } = network;
    await (await network.startAll(() => Till))[0].execute("sell", 900);
    const faulty = await hosts[0].start(Faulty);
    await hosts[1].start(TillWithTips);
    const member = await hosts[2].start(TillWithTips);
    await network.sleep(20_000);
    expect(await member.execute("sell", 1)).toBe(901);
    for (const { problems } of hosts) expect(problems).toContain("group.mismatch");
    for (const { status } of [faulty, member])
      expect(status.value).toMatchObject({ state: "running", machineVersion: 1 });
  }),
);

it("a backup is refused by a release that has added a field to its version", () =>
  withHosts(async (network) => {
    const old = await network.host.start(Till);
    await old.execute("sell", 900);
    const file = await backUp(network.host, old.id);
    await network.host.close();
    const [member] = await network.startAll(() => WithField);
    await expect(restore(network.hosts[0], old.id, file)).rejects.toThrow('adds the field "tips"');
    await expect(readSnapshot(WithField, file)).rejects.toThrow('adds the field "tips"');
    expect(await member.execute("sell", 1)).toBe(1);
  }));

it("members whose state has thousands of fields can compare them", { tags: "slow" }, () =>
  withHosts(async (network) => {
    const seats = Array.from({ length: 3_000 }, (_, at) => [`seat ${at}`, 0] as const);
    const initial = () => ({ ...Object.fromEntries(seats), sales: 0 });
    const Wide = defineMachine("till", { ...tillRules, initial });
    const [member] = await network.startAll(() => Wide);
    expect(await member.execute("sell", 1)).toBe(1);
  }),
);

describe("nested fields", () => {
  const rulesWith = (shop: object) => ({ ...tillRules, initial: () => ({ sales: 0, shop }) });
  const upgrade = (before: object, after: object) => () => {
    const previous = defineMachine("till", rulesWith(before));
    defineMachine("till", { ...rulesWith(after), version: 2, previous });
  };

  it("cannot be added without a new version", () =>
    withHosts(async ({ host }) => {
      const old = await host.start(defineMachine("till", rulesWith({ totals: {} })));
      await old.execute("sell", 900);
      await expect(
        host.start(defineMachine("till", rulesWith({ totals: { tips: 0 } }))),
      ).rejects.toMatchObject(refusal('adds the field "shop.totals.tips"'));
    }));

  it("need `migrate` if they change, as do the keys of a record", () => {
    expect(upgrade({ ann: 0 }, { bob: 0 })).toThrow(
      'adds the field "shop.bob" and lacks the field "shop.ann", so it needs `migrate`',
    );
  });

  it("are stored as a digest if they are many, and each of them still counts", () => {
    const seats = (last: object) => ({
      ...Array.from({ length: 3_000 }, () => ({ price: 0 })),
      last,
    });
    expect(JSON.stringify(fieldPathsOf(seats({}))).length).toBeLessThan(100);
    expect(upgrade(seats({ a: 0 }), seats({ a: 1 }))).not.toThrow();
    expect(upgrade(seats({ a: 0 }), seats({ b: 0 }))).toThrow("has other fields");
    expect(upgrade({}, seats({}))).toThrow("has other fields");
  });

  it("do not count inside arrays, maps, sets and bytes", () => {
    const holding = (items: object[]) => ({
      items,
      map: new Map(items.entries()),
      set: new Set(items),
      bytes: new Uint8Array(items.length),
    });
    expect(upgrade(holding([]), holding([{ tips: 0 }]))).not.toThrow();
  });

  it("may change their order, even if objects refer to each other", () => {
    const linked = (names: string[]) => {
      const [shop, till] = [{}, {}];
      Object.assign(till, { shop });
      return Object.assign(shop, Object.fromEntries(names.map((name) => [name, till])));
    };
    expect(upgrade(linked(["a", "b"]), linked(["b", "a"]))).not.toThrow();
  });
});
