import { expect, test } from "vitest";
import { consumedStream, producedStream } from "../../../test/operations/sections.ts";
import { compareReports } from "./rates.ts";
import { streamsOf } from "./streams.ts";

/** The report of a producer that has sent `items` to each of two consumers. */
function sensor(readAt: number, items: number, incarnation = "i") {
  const load = { items, bytes: 10 * items, dropped: 0, waitingItems: 0, waitingBytes: 0 };
  const differs = { incarnation, sequence: items, consumers: { one: load, two: load } };
  const produced = { readings: producedStream("readings", differs) };
  return { peer: "sensor", readAt: new Date(readAt), streams: { produced, consumed: {} } };
}

test("a producer and each of its subscriptions have a rate between two reports", () => {
  const [stream] = streamsOf(compareReports([sensor(3_000, 50)], [sensor(1_000, 10)]));
  const rates = { itemsPerSecond: 20, bytesPerSecond: 200, droppedPerSecond: 0 };
  expect(stream).toMatchObject({
    producers: [{ itemsPerSecond: 20 }],
    subscriptions: [rates, rates],
  });
});

test("there is no rate without an earlier report, from the same report, or across a restart", () => {
  const now = sensor(3_000, 50);
  for (const before of [[], [now], [sensor(1_000, 10, "earlier")]]) {
    expect(streamsOf(compareReports([now], before))).toMatchObject([
      { producers: [{ itemsPerSecond: undefined }] },
    ]);
  }
});

test("two consumers on one node count as two", () => {
  const consumed = { 1: consumedStream("readings"), 2: consumedStream("readings") };
  const [stream] = streamsOf([{ peer: "reader", streams: { produced: {}, consumed } }]);
  expect(stream?.consumers).toHaveLength(2);
});

test("a passive consumer is kept apart from those that totals and problems are about", () => {
  const tool = { items: 1, bytes: 1, dropped: 9, waitingItems: 9, waitingBytes: 9, passive: true };
  const produced = { readings: producedStream("readings", { consumers: { tool } }) };
  const consumed = { 1: { ...consumedStream("readings"), passive: true } };
  const streams = streamsOf([
    { peer: "sensor", streams: { produced, consumed: {} } },
    { peer: "tool", streams: { produced: {}, consumed } },
  ]);
  expect(streams).toMatchObject([
    { consumers: [], subscriptions: [], passiveSubscriptions: [{ consumer: "tool" }] },
  ]);
});
