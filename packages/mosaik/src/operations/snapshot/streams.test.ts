import { expect, test } from "vitest";
import { consumedStream, producedStream } from "../../../test/operations/sections.ts";
import { compareReports } from "./rates.ts";
import { sentPerSecond, streamsOf } from "./streams.ts";

/** The report of a producer that has sent `items` to each of two consumers. */
function sensor(readAt: number, items: number, incarnation = "i") {
  const load = {
    peer: "reader",
    items,
    bytes: 10 * items,
    dropped: 0,
    waitingItems: 0,
    waitingBytes: 0,
  };
  const differs = { incarnation, sequence: items, consumers: { 1: load, 2: load } };
  const produced = { readings: producedStream("readings", differs) };
  return { peer: "sensor", readAt: new Date(readAt), streams: { produced, consumed: {} } };
}

test("a producer and each of its subscriptions have a rate between two reports", () => {
  const [stream] = streamsOf(compareReports([sensor(3_000, 50)], [sensor(1_000, 10)]));
  const rates = { itemsPerSecond: 20 };
  expect(stream).toMatchObject({
    producers: [{ itemsPerSecond: 20 }],
    subscriptions: [rates, rates],
  });
  const subscriptions = stream?.subscriptions ?? [];
  expect(sentPerSecond(subscriptions, "items")).toBe(40);
  expect(sentPerSecond(subscriptions, "bytes")).toBe(400);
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
  const produced = {
    readings: producedStream("readings", { consumers: { 1: { peer: "tool", ...tool } } }),
  };
  const consumed = { 1: { ...consumedStream("readings"), passive: true } };
  const streams = streamsOf([
    { peer: "sensor", streams: { produced, consumed: {} } },
    { peer: "tool", streams: { produced: {}, consumed } },
  ]);
  expect(streams).toMatchObject([
    { consumers: [], subscriptions: [], passiveSubscriptions: [{ consumer: "tool" }] },
  ]);
});

test("a subscription keeps its rate when another subscription of its node ends or begins", () => {
  const reportOf = (atMs: number, consumers: object) => {
    const produced = { readings: producedStream("readings", { consumers }) };
    return { peer: "sensor", readAt: new Date(atMs), streams: { produced, consumed: {} } };
  };
  const peer = "reader";
  const before = reportOf(1_000, { 1: { peer, items: 1 }, 2: { peer, items: 10 } });
  const now = reportOf(2_000, { 2: { peer, items: 30 }, 3: { peer, items: 15 } });
  expect(streamsOf(compareReports([now], [before]))[0]?.subscriptions).toMatchObject([
    { consumer: peer, itemsPerSecond: 20 },
    { consumer: peer, itemsPerSecond: undefined },
  ]);
});
