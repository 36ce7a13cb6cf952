import assert from "node:assert/strict";
import { defineEventLog, defineView, type Node } from "mosaik";
import { z } from "zod";
import { range } from "../samples.ts";
import { type Part, type Subject, until } from "../subject.ts";

const Sale = z.object({ city: z.string(), cents: z.number() });
const sale = (n: number): z.infer<typeof Sale> => ({ city: n % 2 ? "Oslo" : "Lima", cents: n });
const defineSales = (part: Part) => defineEventLog(`${part}.sales`, { schema: Sale });

/** The most events that a view folds again to check a checkpoint. */
const samplesMax = 8;

/** Starts the view. It counts the events that it folds, which are those that it has not got from a checkpoint, and the samples of that. */
function fold(node: Node, part: Part) {
  const counts = { folded: 0 };
  const Totals = defineView(`${part}-totals`, {
    from: defineSales(part),
    version: 1,
    key: ({ city }) => city,
    initial: () => 0n,
    reduce: (total, { cents }) => {
      counts.folded++;
      return total + BigInt(cents);
    },
  });
  return { view: node.views.fold(Totals), counts };
}

export const views: Subject<null> = {
  async write({ client, dataNodes, part }) {
    const log = await client.open(defineSales(part));
    await log.appendMany(range(0, 20).map((n) => ({ value: sale(n) })));
    const { view } = fold(client, part);
    await view.when.reaches(19);
    await until("a checkpoint", async () => {
      const other = fold(dataNodes[0], part);
      await other.view.when.reaches(19);
      await other.view.close();
      return other.counts.folded <= samplesMax;
    });
    await view.close();
    await log.append(sale(20));
    return null;
  },

  async check({ client, part }) {
    const { view, counts } = fold(client, part);
    await view.when.reaches(20);
    assert.deepEqual([view.get("Lima"), view.get("Oslo"), view.missed], [110n, 100n, 0]);
    assert.ok(counts.folded <= 1 + samplesMax, `the view has folded ${counts.folded} events again`);
    await view.close();
  },
};
