import { defineStream } from "@mosaik/streams";
import { expect, test } from "vitest";
import { defineView, removeEntry } from "../../src/work/view/index.ts";
import { inCluster } from "../cluster.ts";
import { append, numbers, withLog } from "../event-log/setup.ts";
import { viewer } from "./setup.ts";

const counts = { from: numbers(), initial: () => 0, reduce: (count: number) => count + 1 };

test("an event changes each of its keys once, and a watcher gets them together", () =>
  withLog({}, async (log, cluster) => {
    const Digits = defineView("digits", {
      ...counts,
      keys: (value) => (value === 0 ? [] : [...`${value}`]),
      reduce: (seen, _value, _info, key) => (seen > 0 ? removeEntry : Number(key)),
    });
    const view = (await viewer(cluster)).views.fold(Digits);
    await view.when.ready();
    const watching = view.watch().next();
    await log.append(121);
    expect(Object.fromEntries((await watching).value.changed)).toEqual({ 1: 1, 2: 2 });
    const earlier = view.entries();
    await append(log, [0, 23]);
    await view.catchUp();
    expect(Object.fromEntries(view.entries())).toEqual({ 1: 1, 3: 3 });
    expect(Object.fromEntries(earlier)).toEqual({ 1: 1, 2: 2 });
  }));

test("keys share no part of an event, and none changes if reduce fails for the last", () =>
  inCluster(async (cluster) => {
    type Item = { mistake?: "throw" | "change"; age: number };
    const from = defineStream<Item>("items");
    const Aged = defineView("aged", {
      from,
      acceptPartial: true,
      keys: () => ["a", "b"],
      initial: (): Item[] => [],
      reduce: (items, item, _, key) => {
        for (const kept of items) kept.age++;
        if (key === "b" && item.mistake === "throw") throw new Error("a mistake");
        if (key === "b" && item.mistake === "change") item.age++;
        return [...items, item];
      },
    });
    const producer = (await viewer(cluster)).streams.produce(from, { recent: { items: 4 } });
    await producer.send({ age: 0 });
    await producer.send({ age: 0, mistake: "throw" });
    await producer.send({ age: 0, mistake: "change" });
    await producer.send({ age: 0 });
    await cluster.sleep(100);
    const view = (await viewer(cluster)).views.fold(Aged);
    await view.when.ready();
    const items = [{ age: 1 }, { age: 0 }];
    expect([view.get("a"), view.get("b"), view.missed]).toEqual([items, items, 2]);
  }));

test.each([["ab"], [["a", 1]], [undefined]])("the keys %j stop the view", (keys) =>
  withLog({}, async (log, cluster) => {
    await log.append(1);
    // The cast stands for a program without types.
    const Wrong = defineView("wrong", { ...counts, keys: () => keys as never });
    const view = (await viewer(cluster)).views.fold(Wrong);
    await expect(view.when.ready()).rejects.toThrow("an array of strings");
  }),
);

test("a view cannot have both key and keys", () => {
  expect(() => defineView("both", { ...counts, key: () => "", keys: () => [] })).toThrow(
    "has both key and keys",
  );
});
