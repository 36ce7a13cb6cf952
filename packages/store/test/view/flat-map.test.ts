import { defineStream } from "@mosaik/streams";
import { expect, expectTypeOf, test } from "vitest";
import type { EventInfo } from "../../src/replay/event-log/index.ts";
import { defineView, type ItemInfo, removeEntry } from "../../src/replay/view/index.ts";
import { inCluster } from "../cluster.ts";
import { append, numbers, withLog } from "../event-log/setup.ts";
import { viewer } from "./setup.ts";

const counts = { from: numbers(), initial: () => 0, reduce: (count: number) => count + 1 };

test("each part folds, also with equal keys, and a watcher gets them together", () =>
  withLog({}, async (log, cluster) => {
    const Digits = defineView("digits", {
      from: numbers(),
      flatMap: (value) => (value < 0 ? [] : [...`${value}`]),
      key: (digit) => (digit === "0" ? undefined : digit),
      initial: () => 0,
      reduce: (count) => (count === 2 ? removeEntry : count + 1),
    });
    const view = (await viewer(cluster)).views.fold(Digits);
    expectTypeOf(view.get).returns.toEqualTypeOf<number | undefined>();
    await view.when.ready();
    const watching = view.watch().next();
    await log.append(1021);
    expect(Object.fromEntries((await watching).value.changed)).toEqual({ 1: 2, 2: 1 });
    const earlier = view.entries();
    await append(log, [-1, 13333]);
    await view.catchUp();
    expect(Object.fromEntries(view.entries())).toEqual({ 2: 1, 3: 1 });
    expect([view.size, view.has("1")]).toEqual([2, false]);
    expect(Object.fromEntries(earlier)).toEqual({ 1: 2, 2: 1 });
  }));

test("each part and its info are copies, in which two references to one object stay so", () =>
  withLog({}, async (log, cluster) => {
    const [date, symbol] = [new Date(0), Symbol()];
    const parts: Record<PropertyKey, Date>[] = [
      { date },
      { date, again: date },
      { [symbol]: date },
    ];
    const seen: unknown[] = [];
    const Seen = defineView("seen", {
      ...counts,
      flatMap: () => parts,
      reduce: (count, part, { at }) => {
        seen.push(at, ...Reflect.ownKeys(part).map((name) => part[name]));
        return count + 1;
      },
    });
    await log.append(1);
    await (await viewer(cluster)).views.fold(Seen).when.ready();
    expect(seen).not.toContain(date);
    expect(seen.map((object) => seen.indexOf(object))).toEqual([0, 1, 2, 3, 3, 5, 6]);
  }));

test("folding a part does not copy its entry", () =>
  withLog({}, async (log, cluster) => {
    const lists = new Set<number[]>();
    const Lists = defineView("lists", {
      from: numbers(),
      flatMap: (value) => [value, -value],
      initial: (): number[] => [],
      reduce: (list, part) => {
        lists.add(list);
        list.push(part);
        return list;
      },
    });
    await append(log, [1, 2]);
    await (await viewer(cluster)).views.fold(Lists).when.ready();
    expect([...lists]).toEqual([[1, -1, 2, -2]]);
  }));

test.each(["get", "entries"] as const)(
  "a view of a stream keeps and reports what reduce did before it threw, also after %s()",
  (read) =>
    inCluster(async (cluster) => {
      const from = defineStream<string>("words");
      const Letters = defineView("letters", {
        from,
        acceptPartial: true,
        flatMap: (word) => [...word],
        key: (letter) => letter.toLowerCase(),
        initial: () => ({ count: 0 }),
        reduce: (entry, letter) => {
          entry.count++;
          if (letter === "B") throw new Error("a mistake");
          return entry;
        },
      });
      const producer = (await viewer(cluster)).streams.produce(from, { recent: { items: 4 } });
      await producer.send("b");
      await cluster.sleep(100);
      const view = (await viewer(cluster)).views.fold(Letters, { producers: "all" });
      await view.when.ready();
      if (read === "get") view.get("b");
      else view.entries();
      const watching = view.watch().next();
      await producer.send("aBc");
      const expected = { a: { count: 1 }, b: { count: 2 } };
      expect(Object.fromEntries((await watching).value.changed)).toEqual(expected);
      expect([Object.fromEntries(view.entries()), view.missed]).toEqual([expected, 1]);
    }),
);

test.each(["ab", new Set([1]), Promise.resolve([]), undefined])(
  "the parts %o stop the view",
  (parts) =>
    withLog({}, async (log, cluster) => {
      await log.append(1);
      // @ts-expect-error only an array will do
      const Wrong = defineView("wrong", { ...counts, flatMap: () => parts });
      const view = (await viewer(cluster)).views.fold(Wrong);
      await expect(view.when.ready()).rejects.toThrow("flatMap() must be an array");
    }),
);

test("flatMap must be a function", () => {
  // @ts-expect-error it is not one
  expect(() => defineView("wrong", { ...counts, flatMap: null })).toThrow("must be a function");
});

test("key and reduce get the type of the parts, or else that of the events", () => {
  defineView("of-log", {
    from: numbers(),
    flatMap: (value, { at }) => [{ value, at }],
    key: (part) => part.at.toISOString(),
    initial: () => 0,
    reduce: (total, part, info) => {
      expectTypeOf(part).toEqualTypeOf<{ value: number; at: Date }>();
      expectTypeOf(info).toEqualTypeOf<EventInfo>();
      return total + part.value;
    },
  });
  defineView("of-stream", {
    from: defineStream<{ words: string[] }>("lines"),
    acceptPartial: true,
    flatMap: (line) => line.words,
    initial: () => 0,
    reduce: (total, word, info) => {
      expectTypeOf(word).toEqualTypeOf<string>();
      expectTypeOf(info).toEqualTypeOf<ItemInfo>();
      return total + word.length;
    },
  });
  defineView("of-union", {
    from: defineStream<{ kind: "add"; amount: number } | { kind: "clear" }>("changes"),
    acceptPartial: true,
    initial: () => 0,
    reduce: (total, change) => (change.kind === "add" ? total + change.amount : 0),
  });
  const signed = (value: number) => (value > 0 ? { plus: value } : { minus: value });
  defineView("of-unions", {
    ...counts,
    flatMap: (value) => (value === 0 ? [] : [signed(value)]),
    reduce: (total, { plus, minus }) => total + (plus === undefined ? minus : plus),
  });
  const byLetter = { ...counts, key: (letter: string) => letter };
  defineView("annotated", { ...byLetter, flatMap: (value) => [...`${value}`] });
  // @ts-expect-error the parts do not fit key
  defineView("wrong", { ...byLetter, flatMap: (value) => [value] });
  const plain = defineView("plain", counts);
  expectTypeOf(plain.reduce).parameter(1).toEqualTypeOf<number>();
  // @ts-expect-error there is no such option
  expect(() => defineView("wrong", { ...counts, keys: () => [] })).toThrow("no option");
  // @ts-expect-error without flatMap, an annotation cannot turn the events into something else
  defineView("wrong", { ...counts, key: (word: string) => word });
});
