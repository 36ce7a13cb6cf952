import { defineStream } from "@mosaik/streams";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineView } from "../../history/index.ts";
import { inCluster } from "../../history/test/replay/cluster.ts";

const Count = defineStream("count", { schema: z.number() });

const Sums = defineView("sums", {
  from: Count,
  key: (n) => `${n % 100}`,
  initial: () => 0,
  reduce: (sum, n) => sum + n,
});

it(
  "twenty-four nodes that join at the same time get a whole stream and its view while it continues",
  () =>
    inCluster(async (cluster) => {
      const first = await cluster.node();
      await first.history.retain(Count);
      const store = await (await cluster.node()).history.retain(Count);
      const producer = first.streams.produce(Count, { lag: { policy: "wait" } });
      const firstView = first.views.fold(Sums);
      await cluster.until(() => producer.consumers.length > 0);
      const send = async (to: number): Promise<void> => {
        for (let n = producer.position.sequence; n < to; n++) await producer.send(n);
      };
      await send(10_000);
      await store.when.reaches(new Map([[first.peer, producer.position]]));
      await firstView.when.ready();
      const nodes = await Promise.all(Array.from({ length: 24 }, () => cluster.node()));
      const seen = nodes.map((): number[] => []);
      const views = nodes.map((node, at) => {
        if (at % 3 !== 2) return node.views.fold(Sums);
        const replay = node.history.consume(Count);
        void (async () => {
          for await (const n of replay) seen[at]?.push(n);
        })();
        return node.views.fold(Sums);
      });
      for (let to = 10_100; to <= 11_000; to += 100) {
        await send(to);
        await cluster.sleep(20);
      }
      const version = new Map([[first.peer, producer.position]]);
      await Promise.all([firstView, ...views].map((view) => view.when.reaches(version)));
      await cluster.until(() => seen.every((all, at) => at % 3 !== 2 || all.length === 11_000));
      expect(new Set(views.map((view) => view.hash()))).toEqual(new Set([firstView.hash()]));
      expect(views.every(({ missed }) => missed === 0)).toBe(true);
      const inOrder = (all: number[]): boolean => all.every((n, at) => n === at);
      expect(seen.every(inOrder)).toBe(true);
    }),
  30_000,
);
