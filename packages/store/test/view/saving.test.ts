import { expect, test } from "vitest";
import { z } from "zod";
import { defineView } from "../../src/replay/view/index.ts";
import { inCluster } from "../cluster.ts";
import { append, type NumberOptions, numbers, range, withLog } from "../event-log/setup.ts";
import { problemsOf, viewer, withOneWriter } from "./setup.ts";

const hour = { retain: { forMs: 3_600_000 } };
const seconds = { retain: { forMs: 4_000 } };

const sum = (log: NumberOptions, acceptPartial = false) =>
  defineView("sum", {
    from: numbers(log),
    version: 1,
    acceptPartial,
    initial: () => 0,
    reduce: (total, value) => total + value,
  });

/** A view of 100 KB for each key. */
const large = (log: NumberOptions) =>
  defineView("large", {
    from: numbers(log),
    version: 1,
    key: (value) => `${value}`,
    initial: () => "x".repeat(100_000),
    reduce: (text) => text,
  });

test.for([
  ["saves", "with a retention by age", hour, false, 2],
  ["saves", "with a retention by size", { retain: { bytes: 1_000_000 } }, false, 2],
  ["does not save", "without a retention", {}, false, 1],
  ["does not save", "with acceptPartial", hour, true, 1],
] as const)("a closing view %s beside the writer lease %s", ([, , options, acceptPartial, saved]) =>
  withLog(options, async (log, cluster) => {
    await log.append(1);
    const node = await viewer(cluster);
    const view = node.views.fold(sum(options, acceptPartial));
    await cluster.sleep(1_000);
    await view.when.reaches((await log.append(2)).offset);
    await node.close();
    await cluster.sleep(500);

    const next = (await viewer(cluster)).views.fold(sum(options, acceptPartial));
    await next.when.ready();
    const { lag, checkpoint } = next.report();
    expect([lag, checkpoint?.nextOffset]).toEqual([0, saved]);
    expect(checkpoint?.ageMs).toBeGreaterThan(400);
    expect(checkpoint?.ageMs).toBeLessThan(5_000);
  }),
);

test(
  "a closing node waits for the last save of a view that nobody has awaited",
  { tags: "slow" },
  () =>
    withLog(hour, async (log, cluster) => {
      const node = await viewer(cluster);
      const view = node.views.fold(large(hour));
      await view.when.reaches((await log.append(0)).offset);
      await append(log, range(1, 10));
      await view.catchUp();
      void view.close();
      await node.close();
      const next = (await viewer(cluster)).views.fold(large(hour));
      await next.when.ready();
      expect(next.report().checkpoint?.nextOffset).toBe(next.nextOffset);
    }),
);

test("of the views that close together, one saves, so they need room for only one more copy", () =>
  inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1, quotaBytes: 2_500_000 });
    const nodes = await Promise.all(range(0, 5).map(() => viewer(cluster)));
    const last = await viewer(cluster);
    const log = await last.open(numbers(hour));
    await append(log, range(0, 10));
    const views = nodes.map((node) => node.views.fold(large(hour)));
    await cluster.sleep(2_000);
    await log.append(0);
    await Promise.all(views.map((view) => view.catchUp()));
    await Promise.all(views.map((view) => view.close()));
    const saved = views.map((view) => view.report().checkpoint?.nextOffset);
    expect(saved).toContain(11);
  }));

test("a closing view gives up after two silent seconds", () =>
  withLog(hour, async (log, cluster) => {
    const node = await viewer(cluster);
    const view = node.views.fold(sum(hour));
    await log.append(1);
    await cluster.sleep(1_000);
    await view.when.reaches((await log.append(2)).offset);
    cluster.memory.partition([node.peer]);
    const closing = view.close().then(() => "closed");
    expect(await Promise.race([closing, cluster.sleep(2_100)])).toBe("closed");
  }));

test("a large view saves at least twice within its retention", { tags: "slow" }, () =>
  withLog(seconds, async (log, cluster) => {
    const view = (await viewer(cluster)).views.fold(large(seconds));
    await append(log, range(0, 15));
    await cluster.sleep(1_000);
    for (const _ of range(0, 16)) {
      await log.append(0);
      await cluster.sleep(300);
      expect(view.report().checkpoint?.ageMs).toBeLessThan(2_000);
    }
  }),
);

test("a date that an entry holds twice does not prevent a checkpoint", () =>
  withLog({}, async (log, cluster) => {
    const Seen = defineView("seen", {
      from: numbers(),
      version: 1,
      initial: (): { first?: Date; last?: Date } => ({}),
      reduce: ({ first }, _, { at }) => ({ first: first ?? at, last: at }),
    });
    await log.append(1);
    const view = (await viewer(cluster)).views.fold(Seen);
    await cluster.sleep(1_000);
    expect(view.report().checkpoint?.nextOffset).toBe(1);
  }));

test("a view that cannot save is a problem only while no other node saves", () =>
  withLog(seconds, async (log, cluster) => {
    const node = await viewer(cluster);
    node.views.fold(sum({ ...seconds, schema: z.number().max(9).catch(0) }));
    await log.append(50);
    await cluster.sleep(1_000);
    expect(problemsOf(node)).toEqual([]);
    const healthy = await viewer(cluster);
    const view = healthy.views.fold(sum(seconds));
    await cluster.sleep(5_000);
    expect(problemsOf(node)).toEqual([]);

    await view.close();
    await log.append(1);
    await cluster.sleep(3_500);
    expect(problemsOf(node)).toEqual(["view.unsaved"]);
    healthy.views.fold(sum(seconds));
    await cluster.sleep(2_000);
    expect(problemsOf(node)).toEqual([]);
  }));

test("a node that lacks the grant to save has no problem", () =>
  inCluster(async (cluster) => {
    await withOneWriter(cluster);
    const node = await viewer(cluster);
    await (await node.open(numbers(seconds))).append(1);
    const view = node.views.fold(sum(seconds));
    await cluster.sleep(8_000);
    expect([view.get(), view.report().checkpoint, problemsOf(node)]).toEqual([1, undefined, []]);
  }));
