import { type ObservedProducer, streamsOf } from "mosaik/internal";
import { expect, it } from "vitest";
import { consumedStream } from "../../../../packages/mosaik/test/operations/sections.ts";
import { consumerGroupsOf, mayHaveLostMore, slowConsumerRuleOf } from "./streams.ts";

it("a slow group is not said to be disconnected", () => {
  const lag = { policy: "disconnect", maxItems: 10, maxBytes: 1_000 };
  const group = {
    name: "ledger",
    lost: 0,
    lostLastHour: 0,
    waitingItems: 5,
    waitingBytes: 50,
    unacknowledged: 0,
    unfinishedAgeMs: 0,
    members: {},
  };
  const ruleWith = (required: boolean) =>
    slowConsumerRuleOf({ lag, consumers: {}, groups: [{ ...group, required }] });
  expect(ruleWith(true)).toBe("waits for a required group");
  expect(ruleWith(false)).toBe("drops the oldest of a group");
  expect(slowConsumerRuleOf({ lag, consumers: {} })).toBe("disconnects it");
});

it("a consumer group keeps its members and its lost items without a producer", () => {
  const nodes = [
    { peer: "a", of: { group: "billing", gaps: 7 } },
    { peer: "b", of: { group: "billing", gaps: 5 } },
    { peer: "c", of: { gaps: 100 } },
  ].map(({ peer, of }) => ({
    peer,
    streams: { produced: {}, consumed: { 1: consumedStream("orders", of) } },
  }));
  const members = new Map(Object.entries({ a: 0, b: 0 }));
  expect(streamsOf(nodes).flatMap(consumerGroupsOf)).toMatchObject([
    { name: "billing", members, lost: 12, waitingItems: 0, deadLetters: undefined },
  ]);
});

it.each([0, 2_345])(
  "%i losses that only a producer knows are a lower bound, unless none",
  (total) => {
    const lost = { total, lastHour: total };
    const reported: Partial<ObservedProducer> = {
      peer: "a",
      lost,
      losses: [{ peer: "b", consumerKey: "k", untold: 0, ...lost }],
    };
    const producers = [reported as ObservedProducer]; // No other field bears on losses.
    expect(mayHaveLostMore({ producers, consumers: [], subscriptions: [] })).toBe(total > 0);
  },
);
