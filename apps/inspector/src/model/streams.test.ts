import type { ObservedProducer } from "mosaik/internal";
import { expect, it } from "vitest";
import { mayHaveLostMore, slowConsumerRuleOf } from "./streams.ts";

it("a slow group is not said to be disconnected", () => {
  const lag = { policy: "disconnect", maxItems: 10, maxBytes: 1_000 };
  const group = {
    name: "ledger",
    lost: 0,
    lostLastHour: 0,
    waitingItems: 5,
    waitingBytes: 50,
    unacknowledged: 0,
    members: {},
  };
  const ruleWith = (required: boolean) =>
    slowConsumerRuleOf({ lag, consumers: {}, groups: [{ ...group, required }] });
  expect(ruleWith(true)).toBe("waits for a required group");
  expect(ruleWith(false)).toBe("drops the oldest of a group");
  expect(slowConsumerRuleOf({ lag, consumers: {} })).toBe("disconnects it");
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
