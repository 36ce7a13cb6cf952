import { expect, expectTypeOf, test, vi } from "vitest";
import { z } from "zod";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { defineView } from "../../src/replay/view/index.ts";
import { inCluster } from "../cluster.ts";
import { append, type NumberOptions, numbers, range, withLog } from "../event-log/setup.ts";
import { collectLog, problemsOf, viewer, withOneWriter } from "./setup.ts";

const seconds = { retain: { forMs: 4_000 } };

/** The rules of a view that has the sum of all events, times a factor. */
const rules = (log: NumberOptions, factor = 1) => ({
  from: numbers(log),
  version: 1,
  key: () => "secret-key",
  initial: () => 0,
  reduce: (total: number, value: number) => total + value * factor,
});

/** Three versions. The second also counts the events, and the third has both in a text. */
function versions(log: NumberOptions) {
  const from = numbers(log);
  const converted = vi.fn();
  const First = defineView("sum", { from, version: 1, initial: () => 0, reduce: (a, b) => a + b });
  const Second = defineView("sum", {
    from,
    version: 2,
    previous: First,
    migrate: (total, key) => {
      expectTypeOf(total).toEqualTypeOf<number>();
      converted(key);
      return { total, count: 0 };
    },
    initial: () => ({ total: 0, count: 0 }),
    reduce: ({ total, count }, value) => ({ total: total + value, count: count + 1 }),
  });
  const Third = defineView("sum", {
    from,
    version: 3,
    previous: Second,
    migrate: ({ total, count }) => `${total}/${count}`,
    initial: () => "",
    reduce: (text, value) => `${text}+${value}`,
  });
  return { First, Second, Third, converted };
}

test(
  "one node converts the earlier checkpoint although the log has all events, and all nodes agree",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const { First, Second, converted } = versions({});
      await append(log, [1, 2]);
      (await viewer(cluster)).views.fold(First);
      await cluster.sleep(1_000);
      await log.append(4);
      const nodes = [await viewer(cluster), await viewer(cluster), await viewer(cluster)];
      const views = nodes.map((node) => node.views.fold(Second));
      await Promise.all(views.map((view) => view.when.ready()));
      for (const view of views) expect(view.get()).toEqual({ total: 7, count: 1 });
      expect(converted.mock.calls).toEqual([[""]]);
    }),
);

test("without any checkpoint, a view with previous folds the log", () =>
  withLog({}, async (log, cluster) => {
    await append(log, [1, 2]);
    const view = (await viewer(cluster)).views.fold(versions({}).Second);
    await view.when.ready();
    expect(view.get()).toEqual({ total: 3, count: 2 });
  }));

test("the newest version wins a tie, and an older one wins if it lacks fewer events", () =>
  withLog(seconds, async (log, cluster) => {
    const { First, Second, Third } = versions(seconds);
    const { views } = await viewer(cluster);
    await log.append(1);
    views.fold(First);
    await cluster.sleep(500);
    const second = views.fold(Second);
    await second.when.ready();
    await second.when.reaches((await log.append(2)).offset);
    await second.close();
    await log.append(4);
    await cluster.sleep(1_500);
    const third = views.fold(Third);
    await third.when.ready();
    expect(third.get()).toBe("3/1+4");
    await third.close();

    await log.append(8);
    await cluster.sleep(7_000);
    const again = views.fold(Third);
    await again.when.ready();
    expect([again.get(), again.missed]).toEqual(["15/0", 0]);
  }));

test("a node that may not write waits for the conversion, and says so", () =>
  inCluster(async (cluster) => {
    const { First, Second } = versions({});
    const writer = await viewer(cluster, { secretKey: await withOneWriter(cluster) });
    await (await writer.open(numbers())).append(5);
    writer.views.fold(First);
    await cluster.sleep(1_000);
    const reader = await viewer(cluster);
    const view = reader.views.fold(Second);
    await cluster.sleep(2_000);
    expect(view.when.ready().met).toBe(false);
    expect(reader.status.value.problems).toMatchObject([
      { name: "view.waiting", message: expect.stringContaining("write:collection:view.sum.v2") },
    ]);
    writer.views.fold(Second);
    await view.when.ready();
    expect([view.get(), problemsOf(reader)]).toEqual([{ total: 5, count: 0 }, []]);
  }));

test.for([
  ["INVALID_CONFIG", { key: () => "other", migrate: (total: number) => total }],
  ["HANDLER_FAILED", { migrate: (): number => JSON.parse("{") }],
] as const)("a migration that changes keys or throws is refused with %s", ([code, change]) =>
  withLog({}, async (log, cluster) => {
    const previous = defineView("sum", rules({}));
    const { lines, log: logger } = collectLog();
    const { views } = await viewer(cluster, { log: logger });
    await log.append(1);
    views.fold(previous);
    await cluster.sleep(1_000);
    const view = views.fold(defineView("sum", { ...rules({}), version: 2, previous, ...change }));
    const message = expect.stringContaining("secret-key");
    await expect(view.when.ready()).rejects.toMatchObject({ code, message });
    expect(lines.join()).toContain(code);
    expect(lines.join()).not.toContain("secret-key");

    await view.close();
    const migrate = (total: number) => total;
    const corrected = views.fold(
      defineView("sum", { ...rules({}), version: 2, previous, migrate }),
    );
    await cluster.sleep(500);
    expect(corrected.get("secret-key")).toBe(1);
  }),
);

test("a conversion that was given up does not hold up the next one until the retention has overtaken it", () =>
  withLog(seconds, async (log, cluster) => {
    const { First, Second } = versions(seconds);
    const { views } = await viewer(cluster);
    const first = views.fold(First);
    await first.when.reaches((await log.append(1)).offset);
    await first.close();
    await log.append(2);
    const migrate = (): number => JSON.parse("{");
    const broken = defineView("sum", {
      ...rules(seconds),
      key: () => "",
      version: 2,
      previous: First,
      migrate,
    });
    const failed = (await viewer(cluster)).views.fold(broken);
    await expect(failed.when.ready()).rejects.toMatchObject({ code: "HANDLER_FAILED" });
    const view = views.fold(Second);
    await view.when.ready();
    expect(view.get()).toEqual({ total: 3, count: 1 });
  }));

test("a node that has converted a checkpoint saves the later events as soon as it is ready", () =>
  withLog({}, async (log, cluster) => {
    const { First, Second } = versions({});
    const node = await viewer(cluster);
    await log.append(1);
    node.views.fold(First);
    await cluster.sleep(1_000);
    await log.append(2);
    await node.views.fold(Second).when.ready();
    await cluster.sleep(500);
    const late = (await viewer(cluster)).views.fold(Second);
    await late.when.ready();
    expect(late.report().checkpoint?.nextOffset).toBe(2);
  }));

test("previous needs migrate, the same name and a lower version", () => {
  const previous = defineView("sum", rules({}));
  const next = { ...rules({}), version: 2, previous };
  const migrate = (total: number) => total;
  // @ts-expect-error It lacks `migrate`.
  expect(() => defineView("sum", next)).toThrow("needs migrate");
  expect(() => defineView("other", { ...next, migrate })).toThrow("the same name");
  expect(() => defineView("sum", { ...next, migrate, version: 1 })).toThrow("a higher version");
  expect(() => defineView("sum", { ...rules({}), migrate })).toThrow("needs previous");
  // @ts-expect-error The earlier values are numbers.
  defineView("sum", { ...next, migrate: (text: string) => text.length });
  // @ts-expect-error The new values are numbers.
  defineView("sum", { ...next, migrate: (total) => `${total}` });
});

test.for([
  ["values", { reduce: rules({}, 100).reduce }, [["secret-key", 2_000]]],
  ["keys", { key: () => "other" }, [["other", 20]]],
] as const)(
  "code with other %s and the same version folds the log again, and replaces the checkpoint",
  ([, change, expected]) =>
    withLog({ retain: { forMs: 20_000 } }, async (log, cluster) => {
      const options = rules({ retain: { forMs: 20_000 } });
      await append(log, Array(20).fill(1));
      const { views } = await viewer(cluster);
      for (const code of [options, { ...options, ...change }]) {
        const view = views.fold(defineView("sum", code));
        await view.when.ready();
        await view.close();
        if (code !== options) expect([...view.unchecked.entries()]).toEqual(expected);
      }
      const reduce = vi.fn({ ...options, ...change }.reduce);
      const view = views.fold(defineView("sum", { ...options, ...change, reduce }));
      await view.when.ready();
      expect([...view.entries()]).toEqual(expected);
      expect(reduce.mock.calls.length).toBeLessThan(20);
    }),
);

test("once events have expired, changed code is refused, or has a problem if it accepts partial answers", () =>
  withLog(seconds, async (log, cluster) => {
    const old = (await viewer(cluster)).views.fold(defineView("sum", rules(seconds)));
    await log.append(70_000);
    await cluster.sleep(6_000);
    await old.when.reaches((await log.append(7)).offset);
    await old.close();

    const { lines, log: logger } = collectLog();
    const node = await viewer(cluster, { log: logger });
    const exact = node.views.fold(defineView("sum", rules(seconds, 100)));
    await expect(exact.when.ready()).rejects.toThrow(/previous.*secret-key.*70007.*70700/);
    await exact.close();
    const partial = node.views.fold(
      defineView("sum", { ...rules(seconds, 100), acceptPartial: true }),
    );
    await partial.when.ready();
    expect([partial.get("secret-key"), problemsOf(node)]).toEqual([70_007, ["view.changed"]]);
    expect(lines.join() + JSON.stringify(node.status.value)).not.toMatch(/secret-key|70007|70700/);
  }));

test("the samples of large entries stay within 64 KiB", () =>
  withLog({}, async (log, cluster, writer) => {
    await append(log, range(0, 10));
    const initial = () => "x".repeat(20_000);
    const Text = defineView("text", { from: numbers(), version: 1, initial, reduce: initial });
    (await viewer(cluster)).views.fold(Text);
    await cluster.sleep(1_000);
    const stored = (await writer.data.list()).find(({ name }) => name === "view.text.v1");
    expect(stored?.bytes).toBeGreaterThan(60_000);
    expect(stored?.bytes).toBeLessThan(21_000 + 65_536);
  }));

test(
  "a running view that needs the checkpoint of other code goes on, and has a problem",
  { tags: "slow" },
  () =>
    withLog(seconds, async (log, cluster) => {
      const { lines, log: logger } = collectLog();
      const node = await viewer(cluster, { log: logger });
      const changed = await viewer(cluster);
      const view = node.views.fold(defineView("sum", rules(seconds)));
      await view.when.reaches((await log.append(7)).offset);
      cluster.memory.partition([node.peer]);
      const other = changed.views.fold(defineView("sum", rules(seconds, 10_000)));
      await log.append(1);
      await cluster.sleep(7_000);
      cluster.memory.heal();
      // The log has to have a sampled event whenever the node is back.
      while (view.nextOffset === 1 && view.error === undefined) {
        await log.append(1);
        await cluster.sleep(500);
      }
      expect(view.get("secret-key")).toBeGreaterThanOrEqual(80_000);
      expect(other.error).toBeUndefined();
      expect(problemsOf(node)).toContain("view.changed");
      expect(lines.join() + JSON.stringify(node.status.value)).not.toMatch(/secret-key/);
    }),
);

test("a default that the schema generates at each read is not taken for changed code", () =>
  inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1 });
    const node = await viewer(cluster);
    const schema = z.object({ amount: z.number() });
    const log = await node.open(defineEventLog("sales", { schema, ...seconds }));
    let ids = 0;
    const withId = schema.extend({ id: z.number().default(() => ids++) });
    const sales = (factor: number) =>
      defineView("sales", {
        from: defineEventLog("sales", { schema: withId, ...seconds }),
        version: 1,
        key: ({ amount }) => `${amount}`,
        initial: () => 0,
        reduce: (_, { amount, id }) => (amount === 2 ? id : amount * factor),
      });
    const first = node.views.fold(sales(1));
    await log.append({ amount: 1 });
    await cluster.sleep(6_000);
    await log.append({ amount: 2 });
    await first.when.reaches((await log.append({ amount: 3 })).offset);
    await first.close();

    const same = node.views.fold(sales(1));
    await same.when.ready();
    expect([...same.entries()]).toEqual([...first.unchecked.entries()]);
    await same.close();
    const changed = node.views.fold(sales(100));
    await expect(changed.when.ready()).rejects.toThrow("the value 300");
  }));
