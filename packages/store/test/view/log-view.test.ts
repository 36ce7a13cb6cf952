import { type Codec, jsonCodec } from "@mosaik/primitives";
import { expect, test, vi } from "vitest";
import { z } from "zod";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { sampleLimits } from "../../src/replay/view/config.ts";
import { defineView, removeEntry, type View } from "../../src/replay/view/index.ts";
import { inCluster } from "../cluster.ts";
import { append, type NumberOptions, numbers, range, withLog } from "../event-log/setup.ts";
import { collectWarnings } from "../warnings.ts";
import { viewer } from "./setup.ts";

type Needs = { readonly version?: number; readonly acceptPartial?: boolean };

/** A view with the sums of the even and of the odd numbers, and the numbers that it has folded. */
function sums(options: NumberOptions = {}, view: Needs = { version: 1 }) {
  const folded: number[] = [];
  const Sums = defineView("sums", {
    from: numbers(options),
    ...view,
    key: (value) => (value % 2 === 0 ? "even" : "odd"),
    initial: () => 0,
    reduce: (sum, value) => {
      folded.push(value);
      return sum + value;
    },
  });
  return { Sums, folded };
}

const minute = { retain: { forMs: 60_000 } };
const partial = { version: 2, acceptPartial: true };

/** Expects that every way to read a view throws an error with this code. */
function expectNoAnswers(view: View<unknown>, code: string): void {
  for (const read of [() => view.get(), () => view.has(""), () => view.size, () => view.entries()])
    expect(read).toThrow(expect.objectContaining({ code }));
}

test("a caller can wait for its own event, and for all events so far", () =>
  withLog({}, async (log, cluster) => {
    await append(log, [1, 2]);
    const node = await viewer(cluster);
    const view = node.views.fold(sums().Sums);
    await view.when.ready();
    expect(Object.fromEntries(view.entries())).toEqual({ even: 2, odd: 1 });

    await view.when.reaches((await log.append(3)).offset);
    expect(view.get("odd")).toBe(4);

    await node.transaction((tx) => tx.open(numbers()).append(4));
    await view.catchUp();
    expect([view.get("even"), view.nextOffset, view.partial]).toEqual([6, 4, false]);
  }));

test("a watcher gets the changed and the removed entries", () =>
  withLog({}, async (log, cluster) => {
    const Open = defineView("open", {
      from: numbers(),
      key: (value) => (value === 0 ? undefined : `${Math.abs(value)}`),
      initial: () => 0,
      reduce: (_, value, { offset }) => (value > 0 ? offset : removeEntry),
    });
    const view = (await viewer(cluster)).views.fold(Open);
    const changes = view.watch();
    const first = changes.next();
    await append(log, [0, 7, 8]);
    expect([...(await first).value.changed]).toEqual([
      ["7", 1],
      ["8", 2],
    ]);
    await log.append(-7);
    expect([...(await changes.next()).value.changed]).toEqual([["7", undefined]]);
    await view.close();
    expect((await changes.next()).done).toBe(true);
  }));

test("a watcher whose loop begins late is told that entries have changed since it was created", () =>
  withLog({}, async (log, cluster) => {
    const view = (await viewer(cluster)).views.fold(sums().Sums);
    const changes = view.watch();
    await view.when.reaches((await log.append(1)).offset);
    expect((await changes.next()).value).toEqual({ changed: new Map(), isResync: true });
  }));

test(
  "a view waits for data nodes that start later, and outlasts their outage",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const node = await viewer(cluster);
      const view = node.views.fold(sums().Sums);
      await cluster.sleep(30_000);
      const server = await cluster.dataNode({ founders: 1 });
      await view.when.ready();
      const log = await node.open(numbers());
      await log.append(1);
      await server.close();
      await cluster.sleep(30_000);
      await cluster.restart(server);
      await view.when.reaches((await log.append(3)).offset);
      expect(view.get("odd")).toBe(4);
    }),
);

test(
  "a new node continues from the checkpoint, even if the retention has removed its events",
  { tags: "slow" },
  () =>
    withLog(minute, async (log, cluster) => {
      const first = await viewer(cluster);
      first.views.fold(sums(minute).Sums);
      await append(log, range(0, 10));
      await cluster.sleep(70_000);
      await first.close();
      await log.append(10);

      const { Sums, folded } = sums(minute);
      const view = (await viewer(cluster)).views.fold(Sums);
      await view.when.ready();
      expect([view.get("even"), view.missed, folded]).toEqual([30, 0, [10]]);
    }),
);

test(
  "a new version that accepts partial answers has its own checkpoint, and counts the events that are gone",
  { tags: "slow" },
  () =>
    withLog(minute, async (log, cluster) => {
      const node = await viewer(cluster);
      const old = node.views.fold(sums(minute).Sums);
      await append(log, range(0, 10));
      await cluster.sleep(70_000);
      const view = node.views.fold(sums(minute, partial).Sums);
      await view.when.ready();
      await view.when.reaches((await log.append(10)).offset);
      expect([view.get("even"), view.missed, view.partial]).toEqual([10, 10, true]);
      await old.catchUp();
      expect([old.get("even"), old.missed]).toEqual([30, 0]);

      await cluster.sleep(70_000);
      const later = (await viewer(cluster)).views.fold(sums(minute, partial).Sums);
      await later.when.ready();
      expect([later.get("even"), later.missed]).toEqual([10, 10]);

      const strict = (await viewer(cluster)).views.fold(sums(minute, { version: 2 }).Sums);
      await expect(strict.when.ready()).rejects.toMatchObject({ code: "EVENTS_MISSED" });
      expectNoAnswers(strict, "EVENTS_MISSED");
    }),
);

test(
  "a view that the retention has overtaken takes the checkpoint of another node",
  { tags: "slow" },
  () =>
    withLog(minute, async (log, cluster) => {
      const [away, there] = [await viewer(cluster), await viewer(cluster)];
      const view = away.views.fold(sums(minute).Sums);
      there.views.fold(sums(minute).Sums);
      await view.when.reaches((await log.append(2)).offset);
      cluster.memory.partition([away.peer]);
      await append(log, [4, 6]);
      await cluster.sleep(70_000);
      cluster.memory.heal();
      await view.when.reaches((await log.append(8)).offset);
      expect([view.get("even"), view.missed]).toEqual([20, 0]);
    }),
);

test(
  "a view begins again if its log is dropped, and does not use the former checkpoint",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster, writer) => {
      const view = (await viewer(cluster)).views.fold(sums().Sums);
      await append(log, [2, 4, 6]);
      await cluster.sleep(15_000);
      await writer.data.drop("events");
      await append(log, Array(20).fill(1));
      const other = (await viewer(cluster)).views.fold(sums().Sums);
      for (const each of [view, other]) {
        await each.catchUp();
        expect([...each.entries()]).toEqual([["odd", 20]]);
      }

      await cluster.sleep(25_000);
      const { Sums, folded } = sums();
      const last = (await viewer(cluster)).views.fold(Sums);
      await last.when.ready();
      // It has folded only the samples of the checkpoint.
      expect([last.get("odd"), folded.length]).toEqual([20, sampleLimits.events]);
    }),
);

test(
  "a view whose codec would change its values saves no checkpoint, and is equal on all nodes",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const Seen = defineView("seen", {
        from: numbers(),
        version: 1,
        codec: jsonCodec as Codec<Date>,
        initial: () => new Date(0),
        reduce: (date, value) => new Date(date.getTime() + value),
      });
      await append(log, [1, 2]);
      const first = (await viewer(cluster)).views.fold(Seen);
      await cluster.sleep(25_000);
      const second = (await viewer(cluster)).views.fold(Seen);
      await append(log, [3]);
      await Promise.all([first.catchUp(), second.catchUp()]);
      expect([first.get(), second.get()]).toEqual([new Date(6), new Date(6)]);
    }),
);

type Counters = { a: { count: number }; b: { count: number } };
const counter = { count: 0 };

test.for<[string, () => Counters]>([
  ["two references to one object", () => ({ a: counter, b: counter })],
  ["no prototype", () => Object.assign(Object.create(null), { a: { count: 0 }, b: { count: 0 } })],
])(
  "a value with %s is not saved, because the codec would change it",
  { tags: "slow" },
  ([, initial]) =>
    withLog({}, async (log, cluster) => {
      const Counts = defineView("counts", {
        from: numbers(),
        version: 1,
        initial,
        reduce: (counters) => {
          counters.a.count += "toString" in counters ? 1 : 100;
          return counters;
        },
      });
      await log.append(1);
      const { warnings, log: logger } = collectWarnings();
      const first = (await viewer(cluster, { log: logger })).views.fold(Counts);
      await cluster.sleep(25_000);
      const second = (await viewer(cluster)).views.fold(Counts);
      await second.when.ready();
      await log.append(2);
      await Promise.all([first.catchUp(), second.catchUp()]);
      expect(second.get()).toEqual(first.get());
      expect(warnings).toEqual([expect.stringContaining("cannot save its checkpoint")]);
    }),
);

test("a release that reads an event with a fallback saves no checkpoint for the next release", () =>
  withLog({}, async (log, cluster) => {
    const last = (max: number) =>
      defineView("last", {
        from: numbers({ schema: z.number().max(max).catch(0) }),
        version: 1,
        initial: () => 0,
        reduce: (_, value) => value,
      });
    await log.append(50);
    const { warnings, log: logger } = collectWarnings();
    const old = (await viewer(cluster, { log: logger })).views.fold(last(9));
    await cluster.sleep(25_000);
    const view = (await viewer(cluster)).views.fold(last(99));
    await view.catchUp();
    expect([old.get(), view.get()]).toEqual([0, 50]);
    expect(warnings).toEqual([expect.stringContaining("cannot save its checkpoint")]);
  }));

test("a view with a version decodes each event once if its schema only checks", () =>
  withLog({}, async (_, cluster) => {
    const decode = vi.fn(jsonCodec.decode);
    const schema = z.object({ cents: z.number() });
    const from = defineEventLog("sales", { schema, codec: { ...jsonCodec, decode } });
    const node = await viewer(cluster);
    await (await node.open(from)).appendMany([{ value: { cents: 1 } }, { value: { cents: 2 } }]);
    const view = node.views.fold(
      defineView("sum", {
        from,
        version: 1,
        initial: () => 0,
        reduce: (sum, { cents }) => sum + cents,
      }),
    );
    await view.catchUp();
    expect([view.get(), decode.mock.calls.length]).toEqual([3, 2]);
  }));

test(
  "a field that the log converts on purpose does not prevent a checkpoint",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      await log.append(-5);
      const from = numbers({ schema: z.number().transform(Math.abs), convertedFields: [""] });
      const { warnings, log: logger } = collectWarnings();
      const options = { from, version: 1, initial: () => 0 };
      const first = await viewer(cluster, { log: logger });
      const Last = defineView("last", { ...options, reduce: (_, value) => value });
      first.views.fold(Last);
      await cluster.sleep(25_000);
      const view = (await viewer(cluster)).views.fold(
        defineView("last", {
          ...options,
          version: 2,
          previous: Last,
          migrate: (last) => last,
          reduce: () => 0,
        }),
      );
      await view.catchUp();
      expect([view.get(), warnings]).toEqual([5, []]);
    }),
);

test(
  "a view without a version stores nothing, so a changed reduce begins at the first event",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster, writer) => {
      const total = (reduce: (sum: number, value: number) => number) =>
        defineView("total", { from: numbers(), initial: () => 0, reduce });
      await append(log, [100, -30]);
      const former = await viewer(cluster);
      former.views.fold(total((sum, value) => sum + Math.abs(value)));
      await cluster.sleep(25_000);
      await former.close();
      await log.append(-10);
      const view = (await viewer(cluster)).views.fold(total((sum, value) => sum + value));
      await view.catchUp();
      expect(view.get()).toBe(60);
      expect((await writer.data.list()).map(({ name }) => name)).toEqual(["events"]);
    }),
);

test("a view cannot be read before it is ready or after it is closed, except unchecked", () =>
  withLog({}, async (log, cluster) => {
    await append(log, [2]);
    const view = (await viewer(cluster)).views.fold(sums({}, {}).Sums);
    expectNoAnswers(view, "UNAVAILABLE");
    expect(view.unchecked.size).toBe(0);
    await view.when.ready();
    await view.close();
    expectNoAnswers(view, "CLOSED");
    await expect(view.when.ready()).rejects.toMatchObject({ code: "CLOSED" });
    expect([...view.unchecked.entries()]).toEqual([["even", 2]]);
  }));

test(
  "a view can be read as soon as it has reached an offset or a watcher hears of it",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const Count = (name: string) =>
        defineView(name, { from: numbers(), initial: () => 0, reduce: (count) => count + 1 });
      // These need several pages.
      const padded = range(0, 6_000).map((value) => ({ value, key: "k".repeat(200) }));
      await log.appendMany(padded);
      const { views } = await viewer(cluster);
      const [waited, watched] = [views.fold(Count("waited")), views.fold(Count("watched"))];
      const [count, change] = await Promise.all([
        waited.when.reaches(0).then(() => waited.get()),
        watched.watch().next(),
      ]);
      expect([count, change.value.changed.get("")]).toEqual([6_000, 6_000]);
    }),
);

test("a view that lags behind still answers", { tags: "slow" }, () =>
  withLog({}, async (log, cluster) => {
    const node = await viewer(cluster);
    const view = node.views.fold(sums({}, {}).Sums);
    await view.when.reaches((await log.append(2)).offset);
    cluster.memory.partition([node.peer]);
    await log.append(4);
    await cluster.sleep(70_000);
    expect(view.get("even")).toBe(2);
  }),
);

test(
  "a view that the retention has overtaken stops if no checkpoint covers the gap",
  { tags: "slow" },
  () =>
    withLog(minute, async (log, cluster) => {
      const node = await viewer(cluster);
      const view = node.views.fold(sums(minute).Sums);
      await view.when.reaches((await log.append(2)).offset);
      cluster.memory.partition([node.peer]);
      await append(log, [4, 6]);
      await cluster.sleep(70_000);
      cluster.memory.heal();
      await expect(view.when.reaches(2)).rejects.toMatchObject({ data: { from: 1, to: 3 } });
      expectNoAnswers(view, "EVENTS_MISSED");
    }),
);

test("a view of a log with a retention needs a version or acceptPartial, whatever the definition of the log says", () =>
  withLog(minute, async (_, cluster) => {
    expect(() => sums(minute, {})).toThrow('its log "events" has a retention');
    const { views } = await viewer(cluster);
    const view = views.fold(sums({}, {}).Sums);
    await expect(view.when.ready()).rejects.toThrow("give the view a version");
    expectNoAnswers(view, "INVALID_CONFIG");
    await view.close();
    await views.fold(sums({}, { acceptPartial: true }).Sums).when.ready();
  }));

test(
  "a running view warns if its log is given a retention, and goes on while it is right",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const { warnings, log: logger } = collectWarnings();
      const view = (await viewer(cluster, { log: logger })).views.fold(sums({}, {}).Sums);
      await view.when.reaches((await log.append(2)).offset);
      await log.configure(minute);
      await cluster.sleep(130_000);
      await view.when.reaches((await log.append(4)).offset);
      expect(view.get("even")).toBe(6);
      expect(warnings).toEqual([expect.stringContaining("will be refused when it is next folded")]);
    }),
);

test.for([
  ["UNREADABLE_VALUE", z.number().max(2)],
  ["HANDLER_FAILED", z.number()],
] as const)("a view stops with %s before an event that it cannot fold", ([code, schema]) =>
  withLog({}, async (log, cluster) => {
    const node = await viewer(cluster);
    const Strict = defineView("sums", {
      from: defineEventLog("events", { schema }),
      initial: () => 0,
      reduce: (sum, value) => {
        if (value > 2) throw new Error("too large");
        return sum + value;
      },
    });
    const view = node.views.fold(Strict);
    const watching = (async () => {
      for await (const _ of view.watch());
    })().catch((error: unknown) => error);
    await append(log, [1, 3, 1]);
    await expect(view.when.reaches(2)).rejects.toMatchObject({ code });
    await expect(view.catchUp()).rejects.toMatchObject({ code });
    expect(await watching).toMatchObject({ code });
    expectNoAnswers(view, code);
    expect([view.unchecked.get(), view.nextOffset, view.when.ready().met]).toEqual([1, 1, false]);
    expect(node.status.value.problems).toMatchObject([{ name: "view.stopped" }]);
    await view.close();
    expect(node.status.value.problems).toEqual([]);
  }),
);

test(
  "a stopped view stays a problem while a hundred other views stop and are closed",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster) => {
      const node = await viewer(cluster);
      await append(log, [1]);
      const reduce = (): number => {
        throw new Error("it cannot be folded");
      };
      const stoppedView = async (name: string) => {
        const view = node.views.fold(
          defineView(name, { from: numbers({}), initial: () => 0, reduce }),
        );
        await expect(view.catchUp()).rejects.toMatchObject({ code: "HANDLER_FAILED" });
        return view;
      };
      await stoppedView("totals");
      const tenants = await Promise.all(
        Array.from({ length: 100 }, (_, n) => stoppedView(`tenant-${n}`)),
      );
      await Promise.all(tenants.map((view) => view.close()));
      expect(node.status.value.problems).toMatchObject([
        { name: "view.stopped", facts: { view: "totals" } },
      ]);
    }),
);

test(
  "a large state is saved as it was at its offset, although reduce changes values in place",
  { tags: "slow" },
  () =>
    withLog({}, async (log, cluster, writer) => {
      const Lists = defineView("lists", {
        from: numbers(),
        version: 1,
        key: (value) => `${value % 20}`,
        initial: (key) => ({ padding: "x".repeat(key === "0" ? 700_000 : 40_000), values: [-1] }),
        reduce: (entry, value) => {
          entry.values.push(value);
          return entry;
        },
      });
      await append(log, range(0, 20));
      const first = (await viewer(cluster)).views.fold(Lists);
      await first.when.ready();
      for (const value of range(20, 60)) await log.append(value); // during the first checkpoint
      await first.catchUp();
      await cluster.sleep(1_000);
      const second = (await viewer(cluster)).views.fold(Lists);
      await second.when.ready();
      expect([...second.entries()]).toEqual([...first.entries()]);

      // The next checkpoint takes the place of the first.
      await cluster.sleep(60_000);
      const stored = (await writer.data.list()).find(({ name }) => name === "view.lists.v1");
      expect(stored?.bytes).toBeGreaterThan(1_400_000);
      expect(stored?.bytes).toBeLessThan(1_600_000);
    }),
);

test(
  "a checkpoint that does not fit into the key space leaves nothing behind, and the view goes on",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: 1, quotaBytes: 500_000 });
      const node = await viewer(cluster);
      const log = await node.open(numbers());
      const padding = "x".repeat(1_000_000);
      const view = node.views.fold(
        defineView("large", {
          from: numbers(),
          version: 1,
          initial: () => "",
          reduce: (_, n) => n + padding,
        }),
      );
      await log.append(1);
      await cluster.sleep(5_000);
      const stored = (await node.data.list()).find(({ name }) => name === "view.large.v1");
      expect(stored?.bytes).toBeLessThan(100);
      await view.when.reaches((await log.append(2)).offset);
    }),
);

test("a node that may only read the log folds it without a checkpoint, and one that may not is told so", () =>
  inCluster(async (cluster) => {
    const secretKey = new Uint8Array(32).fill(1);
    const probe = await cluster.client({ secretKey, seededWith: "none", isListening: false });
    const { peer } = probe;
    await probe.close();
    const grants = {
      "*": ["read:log:events", "append:log:events"],
      [peer]: ["keep:data"],
    } as const;
    await cluster.dataNode({ founders: 1 }, { grants, secretKey });
    const node = await viewer(cluster);
    const view = node.views.fold(sums().Sums);
    await (await node.open(numbers())).append(2);
    await cluster.sleep(15_000);
    await view.catchUp();
    expect(view.get("even")).toBe(2);

    const from = defineEventLog("secrets", { schema: z.number() });
    const secret = node.views.fold(
      defineView("last", { from, initial: () => 0, reduce: (_, n) => n }),
    );
    await expect(secret.when.ready()).rejects.toMatchObject({ code: "NOT_ALLOWED" });
  }));
