import { expect, test } from "vitest";
import { ClusterView, type LinkView } from "../cluster-view.ts";
import { Telemetry } from "../contract.ts";
import { peerNumber, settle, statusWith, subscribed } from "../scene.ts";
import { type Carried, carriedOn, followContinuity, readingsWithout, untold } from "./measures.ts";

const [sensor, reader] = [peerNumber(1), peerNumber(2)];

const carried = (
  items: number,
  offered: number,
  at: number,
  link: Partial<LinkView> = {},
): Carried => ({
  link: {
    stream: Telemetry.name,
    from: sensor,
    to: reader,
    items,
    dropped: 0,
    lagMs: 1,
    at,
    ...link,
  },
  offered,
  offeredAt: at,
});
const before = carried(100, 100, 0);

test("only subscriptions to readings between other peers are checked", () => {
  const view = new ClusterView();
  settle(view, [
    { role: "sensor", name: "sensor-1" },
    { role: "aggregator", name: "aggregator-1" },
  ]);
  view.reported(sensor, statusWith([reader], { offered: 7, at: 3 }));
  const inputs = [subscribed(Telemetry.name, sensor), subscribed("demo.status", sensor)];
  view.reported(reader, statusWith([sensor], { inputs }));
  expect(readingsWithout(view, peerNumber(9))).toMatchObject([
    { link: { stream: Telemetry.name, from: sensor, to: reader }, offered: 7, offeredAt: 3 },
  ]);
  expect(readingsWithout(view, sensor)).toEqual([]);
  expect(readingsWithout(view, reader)).toEqual([]);
});

test("subscriptions that carried all available items pass, however few there were", () => {
  expect(carriedOn([before], [carried(200, 200, 5_000)]).state).toBe("whole");
  expect(carriedOn([before], [carried(110, 110, 5_000)]).state).toBe("whole");
});

test.each([
  ["a subscription that ended", []],
  ["one that began anew", [carried(99, 200, 5_000)]],
  ["one that fell behind", [carried(150, 200, 5_000)]],
  ["one whose sensor has nothing to send", [carried(100, 100, 5_000)]],
  ["a dropped reading", [carried(200, 200, 5_000, { dropped: 1 })]],
  ["readings that come late", [carried(200, 200, 5_000, { lagMs: 9_000 })]],
])("%s did not carry on", (_, after) => {
  expect(carriedOn([before], after).state).not.toBe("whole");
});

test("late readings on a busy machine pass, and their delay is shown with the target", () => {
  const carriedOnLate = carriedOn([before], [carried(200, 200, 5_000, { lagMs: 900 })]);
  expect(carriedOnLate.state).toBe("whole");
  expect(carriedOnLate.detail).toContain("900 ms late (target: 250)");
});

test("a subscription that is behind may catch up, but a broken one stays broken", () => {
  const statesOf = (...reports: Carried[]) => {
    let now = before;
    const continuity = followContinuity([before], () => [now]);
    return reports.map((report) => {
      now = report;
      return continuity().state;
    });
  };
  const caughtUp = carried(125, 125, 2_500);
  expect(statesOf(carried(115, 120, 2_000), caughtUp)).toEqual(["behind", "whole"]);
  expect(statesOf(carried(5, 120, 2_000), caughtUp)).toEqual(["broken", "broken"]);
  expect(statesOf(carried(115, 120, 2_000, { lagMs: 9_000 }), caughtUp)).toEqual([
    "broken",
    "broken",
  ]);
});

test("a check without subscriptions fails", () => {
  expect(carriedOn([], []).state).toBe("broken");
});

function accounts(dropped: number, told: number, gaps: number, lost = 0): string[] {
  const view = new ClusterView();
  settle(view, [
    { role: "sensor", name: "sensor-1" },
    { role: "slow-reader", name: "slow" },
  ]);
  const outputs = [subscribed(Telemetry.name, reader, { dropped })];
  const inputs = [subscribed(Telemetry.name, sensor, { dropped: told })];
  view.reported(sensor, statusWith([reader], { outputs }));
  const audit = { items: 9, gaps, lost, disorder: 0 };
  view.reported(reader, statusWith([sensor], { inputs, audit }));
  return untold(view.present, reader);
}

test("accounts agree only if each dropped reading was reported and no other was lost", () => {
  expect(accounts(7, 7, 7)).toEqual([]);
  expect(accounts(7, 6, 6)).toEqual([
    "sensor-1 dropped 7, told 6",
    "7 dropped, gaps of 6 delivered",
  ]);
  expect(accounts(7, 7, 7, 1)).toEqual(["1 lost without a word"]);
});
