import assert from "node:assert/strict";
import { defineEventLog, defineStream } from "mosaik";
import { z } from "zod";
import { assertAsWritten } from "../facts.ts";
import { range } from "../samples.ts";
import { all, type Place, type Subject, until } from "../subject.ts";

const Tick = z.object({ n: z.number(), symbol: z.string() });
const tick = (n: number): z.infer<typeof Tick> => ({ n, symbol: `symbol-${n % 3}` });

function open({ client, part }: Place) {
  return client.open(defineEventLog(`${part}.recorded`, { schema: Tick }));
}

async function readEvents(place: Place) {
  return all((await open(place)).read({ start: "first", follow: false }));
}

/** Records the ticks from `start` to `end` from a new run of a producer, which leaves a mark in the log. */
async function record(place: Place, start: number, end: number): Promise<void> {
  const { client, part } = place;
  const Ticks = defineStream(`${part}.ticks`, { schema: Tick, partitionBy: (one) => one.symbol });
  const log = await open(place);
  await using _recorder = client.streams.record(Ticks, log, { unknownFields: "drop" });
  await using producer = client.streams.produce(Ticks, { recent: { items: end - start } });
  await Promise.all(range(start, end).map((n) => producer.send(tick(n))));
  await until("the recording", async () => (await log.status()).nextOffset >= end);
}

export const recordings: Subject<unknown> = {
  async write(place) {
    const log = await open(place);
    await record(place, 0, 140);
    await record(place, 140, 150);
    await log.append(tick(150), { id: "appended" });
    const chart = log.consumerGroup("chart");
    const worker = log.work("chart", () => {}, { start: { offset: 145 } });
    await until("the consumer group", async () => (await chart.status())?.lag === 0);
    await worker.close();
    await chart.seek({ offset: 135 });
    return readEvents(place);
  },

  async check(place, seen) {
    assertAsWritten(await readEvents(place), seen);
  },

  async resume(place) {
    await record(place, 151, 160);
    const events = await readEvents(place);
    assert.deepEqual(
      events.map(({ value }) => value),
      range(0, 160).map(tick),
    );
    assert.equal(new Set(events.map(({ id }) => id)).size, 160);

    // A client decodes the blocks that it reads, whereas the data nodes decode them for a consumer group.
    const handled = new Map<number, unknown>();
    await using _worker = (await open(place)).work("chart", (value, { offset, id, key }) => {
      handled.set(offset, { id, key, value });
    });
    const rest = events.slice(135);
    await until("the consumer group", () => handled.size >= rest.length);
    assert.deepEqual(
      handled,
      new Map(rest.map(({ offset, id, key, value }) => [offset, { id, key, value }])),
    );
  },
};
