import { defineStream } from "@mosaik/streams";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineView } from "../../src/replay/view/index.ts";
import { lost, startLossyRecording } from "../event-log/lossy-recording.ts";
import { type NumberOptions, numbers, range, withLog } from "../event-log/setup.ts";
import { viewer } from "./setup.ts";

type Needs = { readonly version?: number; readonly acceptPartial?: boolean };

/** A view with the sum of the numbers, and the numbers that it has folded. */
function sum(needs: Needs = {}, options: NumberOptions = {}) {
  const folded: number[] = [];
  const Sum = defineView("sum", {
    from: numbers(options),
    ...needs,
    initial: () => 0,
    reduce: (total, value) => {
      folded.push(value);
      return total + value;
    },
  });
  return { Sum, folded };
}

test("the functions of a view learn how many items are missing before an event", () =>
  withLog({}, async (_log, cluster) => {
    await (await startLossyRecording(cluster)).send(1, lost, lost, 2);
    const Counts = defineView("counts", {
      from: numbers(),
      flatMap: (value, { missingBefore }) => [`${value} after ${missingBefore}`],
      key: (part, { missingBefore }) => `${part}, ${missingBefore}`,
      initial: () => 0,
      reduce: (_, _part, { missingBefore }) => missingBefore,
    });
    const view = (await viewer(cluster)).views.fold(Counts);
    await view.when.ready();
    expect(Object.fromEntries(view.entries())).toEqual({ "1 after 0, 0": 0, "2 after 2, 2": 2 });
  }));

test.each([false, true])(
  "a late view of a recording that lacks items is partial, and goes on, with acceptPartial: %s",
  (acceptPartial) =>
    withLog({}, async (_log, cluster) => {
      const feed = await startLossyRecording(cluster);
      await feed.send(1, lost, lost, 2);
      const view = (await viewer(cluster)).views.fold(sum({ acceptPartial }).Sum);
      await view.when.ready();
      expect([view.get(), view.missed, view.partial]).toEqual([3, 2, true]);
      await feed.send(4, lost, 8);
      expect([view.get(), view.missed, view.partial]).toEqual([15, 3, true]);
    }),
);

test("a view that follows its log counts a missing end, although no event comes", () =>
  withLog({}, async (_log, cluster) => {
    const feed = await startLossyRecording(cluster);
    const view = (await viewer(cluster)).views.fold(sum().Sum);
    await feed.send(1);
    expect([view.get(), view.missed, view.partial]).toEqual([1, 0, false]);
    await feed.send(lost, lost);
    await feed.end();
    expect([view.get(), view.missed, view.partial]).toEqual([1, 2, true]);
  }));

test("after catchUp(), a view counts a missing end of which it has not been notified yet", () =>
  withLog({}, async (_log, cluster) => {
    const feed = await startLossyRecording(cluster);
    const node = await viewer(cluster);
    const view = node.views.fold(sum().Sum);
    await feed.send(1);
    cluster.pause(node);
    await feed.send(lost, lost);
    await feed.end();
    const missed = view.catchUp().then(() => view.missed);
    cluster.resume(node);
    expect([view.missed, await missed]).toEqual([0, 2]);
  }));

test("a checkpoint does not store the total, which a view has once it is ready, also without any event left", () => {
  const options = { retain: { forMs: 60_000 } };
  return withLog(options, async (log, cluster) => {
    await (await startLossyRecording(cluster, options)).send(1, lost, lost, 2, 4);
    const first = (await viewer(cluster)).views.fold(sum({ version: 1 }, options).Sum);
    await cluster.sleep(62_000);
    await first.close();
    expect((await log.status()).firstOffset).toBe(3);

    const node = await viewer(cluster);
    const { Sum, folded } = sum({ version: 1 }, options);
    const view = node.views.fold(Sum);
    await view.when.ready();
    expect([view.get(), view.missed, folded]).toEqual([7, 2, []]);

    const next = node.views.fold(sum({ version: 2, acceptPartial: true }, options).Sum);
    await next.when.ready();
    expect(next.missed).toBe(2 + 3);
  });
});

test("a view is complete again once its log was dropped", () =>
  withLog({}, async (log, cluster, node) => {
    await (await startLossyRecording(cluster)).send(1, lost, 2);
    const view = (await viewer(cluster)).views.fold(sum().Sum);
    await view.when.ready();
    expect(view.missed).toBe(1);
    await node.data.drop(log.name);
    await (await node.open(numbers())).append(4);
    await view.catchUp();
    expect([view.get(), view.missed, view.partial]).toEqual([4, 0, false]);
  }));

test.each(["has an initial state", "was running before", "has lost its log"] as const)(
  "the view of a recording that begins late is not partial if the feed %s",
  (situation) =>
    withLog({}, async (_log, cluster) => {
      const Numbers = defineStream("numbers", { schema: z.number() });
      const [node, source] = [await viewer(cluster), await viewer(cluster)];
      const log = await node.open(numbers());
      if (situation !== "was running before")
        node.streams.record(Numbers, log, { unknownFields: "drop" });
      const producer = source.streams.produce(
        Numbers,
        situation === "has an initial state"
          ? { initialState: () => [] }
          : { recent: { items: 5 } },
      );
      for (const value of range(0, 100)) {
        producer.trySend(value);
        await cluster.sleep(20);
        if (value !== 50) continue;
        if (situation === "was running before")
          node.streams.record(Numbers, log, { unknownFields: "drop" });
        if (situation === "has lost its log") await node.data.drop(log.name);
      }
      await cluster.sleep(500);
      const { Sum, folded } = sum();
      const view = node.views.fold(Sum);
      await view.when.ready();
      expect([folded[0] === 0, folded.at(-1)]).toEqual([false, 99]);
      expect([view.missed, view.partial]).toEqual([0, false]);
    }),
);
