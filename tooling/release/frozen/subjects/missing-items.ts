// A recording that lacks items, and the checkpoint of a view of it, with its samples.
import assert from "node:assert/strict";
import { defineEventLog, defineStream, defineView, type Node } from "mosaik";
import { z } from "zod";
import { range } from "../samples.ts";
import { all, type Part, type Place, type Subject, until } from "../subject.ts";

/** The log refuses the last three of every ten items, and so lacks them. */
const isAccepted = (n: number): boolean => n % 10 < 7;
const sideOf = (n: number): string => (n % 2 ? "ask" : "bid");
const Quote = z.object({ n: z.number() });
const defineQuotes = (part: Part) =>
  defineEventLog(`${part}.incomplete`, { schema: Quote.refine(({ n }) => isAccepted(n)) });

/** The events of a run with the items from `start` to `end`. No event counts the items that are missing at its end. */
function eventsOf(start: number, end: number) {
  return range(start, end)
    .filter(isAccepted)
    .map((n) => ({ n, key: sideOf(n), missingBefore: n > start && n % 10 === 0 ? 3 : 0 }));
}

/** The most events that a view folds again to check a checkpoint. */
const samplesMax = 8;

/** Records a new run of a producer. Both limits are multiples of ten. */
async function record({ client, part }: Place, start: number, end: number): Promise<void> {
  const Quotes = defineStream(`${part}.quotes`, {
    schema: Quote,
    partitionBy: ({ n }) => sideOf(n),
  });
  const log = await client.open(defineQuotes(part));
  await using _recorder = client.streams.record(Quotes, log, {
    unknownFields: "drop",
    onGap: () => {},
  });
  await using producer = client.streams.produce(Quotes, { recent: { items: end - start } });
  await Promise.all(range(start, end).map((n) => producer.send({ n })));
  await until("the incomplete recording", async () => {
    const { nextOffset, missingItems } = await log.status();
    return nextOffset + missingItems === end;
  });
}

async function assertRecorded({ client, part }: Place, events: unknown[], missing: number) {
  const log = await client.open(defineQuotes(part));
  const read = await all(log.read({ start: "first", follow: false }));
  assert.deepEqual(
    read.map(({ value, key, missingBefore }) => ({ n: value.n, key, missingBefore })),
    events,
  );
  assert.equal((await log.status()).missingItems, missing);
}

/** Returns what the view says about the whole log, and how many events it has folded for that. */
async function fold(node: Node, part: Part, factor = 1) {
  let folded = 0;
  const Sides = defineView(`${part}-sides`, {
    from: defineQuotes(part),
    version: 1,
    key: ({ n }) => sideOf(n),
    initial: () => ({ sum: 0, missing: 0 }),
    reduce: ({ sum, missing }, { n }, { missingBefore }) => {
      folded++;
      return { sum: sum + n * factor, missing: missing + missingBefore };
    },
  });
  const view = node.views.fold(Sides);
  await view.catchUp();
  const values = { bid: view.get("bid"), ask: view.get("ask"), missed: view.missed };
  return { view, values, folded };
}

export const missingItems: Subject<null> = {
  async write(place) {
    const { client, dataNodes, part } = place;
    await record(place, 0, 50);
    const { view } = await fold(client, part);
    await until("a checkpoint of the incomplete recording", async () => {
      const other = await fold(dataNodes[0], part);
      await other.view.close();
      return other.folded <= samplesMax;
    });
    await view.close();
    return null;
  },

  async check(place) {
    await assertRecorded(place, eventsOf(0, 50), 15);
    const { view, values, folded } = await fold(place.client, place.part);
    await view.close();
    const [bid, ask] = [
      { sum: 460, missing: 12 },
      { sum: 345, missing: 0 },
    ];
    assert.deepEqual(values, { bid, ask, missed: 15 });
    // The checkpoint has all events, so the view folds only its samples.
    assert.ok(folded > 0 && folded <= samplesMax, `the view has folded ${folded} events again`);
  },

  async resume(place) {
    // Only the stored samples can tell a view that its code has changed.
    const { view, values } = await fold(place.client, place.part, 2);
    await view.close();
    assert.deepEqual([values.bid?.sum, values.ask?.sum], [920, 690]);

    await record(place, 50, 70);
    await assertRecorded(place, [...eventsOf(0, 50), ...eventsOf(50, 70)], 21);
  },
};
