import { type Codec, ok, superjsonCodec } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { defineView } from "../../src/replay/view/index.ts";
import { append, numbers, withLog } from "../event-log/setup.ts";
import { viewer } from "./setup.ts";

const from = numbers();
const key = (value: number) => (value % 2 === 0 ? "even" : "odd");

test("plain values are frozen, however they are read, and reduce may still change its own", () =>
  withLog({}, async (log, cluster) => {
    const Lists = defineView("lists", {
      from,
      initial: () => ({ values: [] as number[] }),
      reduce: (entry, value) => {
        entry.values.push(value);
        return entry;
      },
    });
    const view = (await viewer(cluster)).views.fold(Lists);
    await view.when.ready();
    const watching = view.watch().next();
    await log.append(1);
    const watched = (await watching).value.changed.get("");
    for (const entry of [watched, view.get(), view.unchecked.get(), [...view.entries()][0]?.[1]])
      expect(() => entry.values.push(7)).toThrow(TypeError);
    expect(view.get()).toBe(view.get());
    await view.when.reaches((await log.append(2)).offset);
    expect([watched, view.get()]).toEqual([{ values: [1] }, { values: [1, 2] }]);
  }));

test("maps, sets, dates and bytes are shared neither with callers nor between keys", () =>
  withLog({}, async (log, cluster) => {
    const create = () => ({
      map: new Map([["all", { sum: 0 }]]),
      set: new Set<number>(),
      date: new Date(0),
      bytes: Buffer.from([0]),
      floats: new Float64Array(1),
    });
    const add = (entry: ReturnType<typeof create>, value: number) => {
      for (const total of entry.map.values()) total.sum += value;
      entry.set.add(value);
      entry.date.setTime(entry.date.getTime() + value);
      entry.bytes.fill(entry.bytes.readUint8() + value);
      entry.floats.fill((entry.floats[0] ?? 0) + value);
      return entry;
    };
    const shared = create();
    const Mixed = defineView("mixed", { from, key, initial: () => shared, reduce: add });
    const view = (await viewer(cluster)).views.fold(Mixed);
    await append(log, [1, 2]);
    await view.catchUp();
    for (const [name, entry] of view.entries()) {
      add(entry, 50);
      add(view.get(name) ?? entry, 50);
    }
    await append(log, [3]);
    await view.catchUp();
    expect(Object.fromEntries(view.entries())).toStrictEqual({
      even: add(create(), 2),
      odd: add(add(create(), 1), 3),
    });
    expect(shared).toStrictEqual(create());
  }));

test(
  "keys share nothing if reduce resets them to the constant that initial returns",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const empty: number[] = [];
      const Lists = defineView("lists", {
        from,
        key,
        initial: () => empty,
        reduce: (values, value) => {
          values.push(value);
          return value < 0 ? empty : values;
        },
      });
      const view = (await viewer(cluster)).views.fold(Lists);
      await append(log, [-1, -2, 1, 2]);
      await view.catchUp();
      expect([view.get("odd"), view.get("even"), empty]).toEqual([[1], [2], []]);
    }),
);

test("keys share nothing if reduce returns a part of the initial value, or keeps a default of the schema", () =>
  withLog({}, async (log, cluster) => {
    const [empty, byDefault] = [{ values: [] as number[] }, { values: [] as number[] }];
    const schema = z.number().transform((value) => ({ value, byDefault }));
    const { views } = await viewer(cluster);
    await append(log, [-1, -2, 1, 2]);
    for (const source of ["initial", "schema"]) {
      const Lists = defineView(source, {
        from: defineEventLog("events", { schema }),
        key: ({ value }) => key(value),
        initial: () => ({ ...empty }),
        reduce: (entry, event) => {
          if (event.value < 0) return { ...(source === "initial" ? empty : event.byDefault) };
          entry.values.push(event.value);
          return entry;
        },
      });
      const view = views.fold(Lists);
      await view.catchUp();
      expect([view.get("odd"), view.get("even")]).toEqual([{ values: [1] }, { values: [2] }]);
    }
    expect([empty.values, byDefault.values]).toEqual([[], []]);
  }));

test.each([3, 3_000])(
  "a spread of the initial value is copied, without a look at the %i items that the entry keeps",
  (length) =>
    withLog({}, async (log, cluster) => {
      const empty = { items: [] as number[], tags: [0] };
      let reads = 0;
      const counting: ProxyHandler<number[]> = {
        get: (items, name) => {
          reads++;
          return Reflect.get(items, name);
        },
      };
      const Tags = defineView("tags", {
        from,
        key,
        initial: () => empty,
        reduce: (entry, value, { offset }) => {
          if (offset < 2) entry.items = new Proxy(Array(length).fill(0), counting);
          if (value < 0) return { ...empty, items: entry.items };
          entry.tags.push(value);
          return entry;
        },
      });
      const view = (await viewer(cluster)).views.fold(Tags);
      await append(log, [5, 6, -1, 1, -2, 2]);
      await view.catchUp();
      expect(reads).toBe(0);
      const tags = [view.get("odd")?.tags, view.get("even")?.tags, empty.tags];
      expect(tags).toEqual([[0, 1], [0, 2], [0]]);
    }),
);

test("a reduce that returns undefined stops the view, whereas null is a value", () =>
  withLog({}, async (log, cluster) => {
    const { views } = await viewer(cluster);
    await log.append(1);
    const options = { from, initial: (): number | null | undefined => 0 };
    const nulls = views.fold(defineView("a", { ...options, reduce: () => null }));
    await nulls.catchUp();
    expect(nulls.get()).toBeNull();
    // @ts-expect-error not even a type of values that includes undefined allows it
    const view = views.fold(defineView("b", { ...options, reduce: () => undefined }));
    await expect(view.when.ready()).rejects.toThrow("a value or removeEntry, got undefined");
    expect(view.error?.code).toBe("HANDLER_FAILED");
  }));

test("an iteration neither sees later events nor changes what they do", () =>
  withLog({}, async (log, cluster) => {
    const Counts = defineView("counts", {
      from,
      initial: () => {
        const counter = { count: 0 };
        const byName: Record<string, typeof counter> = Object.create(null);
        return { counter, byName: Object.assign(byName, { first: counter }) };
      },
      reduce: (entry) => {
        entry.counter.count += "constructor" in entry.byName ? 100 : 1;
        return entry;
      },
    });
    const view = (await viewer(cluster)).views.fold(Counts);
    await view.when.reaches((await log.append(1)).offset);
    const earlier = view.entries();
    await view.when.reaches((await log.append(1)).offset);
    expect([[...earlier][0]?.[1].counter, view.get()?.byName.first]).toEqual([
      { count: 1 },
      { count: 2 },
    ]);
  }));

test("an instance of a class is copied by the codec, and is refused if that does not restore it", () =>
  withLog({}, async (log, cluster) => {
    class Money {
      cents = 0;
    }
    const money = (cents: number) => Object.assign(new Money(), { cents });
    const codec: Codec<Money> = {
      id: "money",
      encode: ({ cents }) => superjsonCodec.encode(cents),
      decode: (bytes) => {
        const decoded = superjsonCodec.decode(bytes);
        return decoded.ok ? ok(money(Number(decoded.value))) : decoded;
      },
    };
    const reduce = ({ cents }: Money, value: number) => money(cents + value);
    const { views } = await viewer(cluster);
    await append(log, [1, 2]);

    const copied = views.fold(defineView("a", { from, codec, initial: () => money(0), reduce }));
    await copied.catchUp();
    Object.assign(copied.get() ?? {}, { cents: 7 });
    expect(copied.get()).toStrictEqual(money(3));

    const unread = views.fold(defineView("b", { from, initial: () => ({ cents: 0 }), reduce }));
    await unread.catchUp();
    expect(() => unread.get()).toThrow("give the view a codec");

    const getter = () => ({
      get cents() {
        return 0;
      },
    });
    for (const [name, initial] of Object.entries({ instance: () => money(0), getter })) {
      const view = views.fold(defineView(name, { from, initial, reduce }));
      await expect(view.when.ready()).rejects.toThrow("cannot be copied");
    }
  }));
