import { defineMetric } from "@mosaik/primitives";
import { InMemoryMeter, NodeMeter, seriesRetentionMs } from "@mosaik/primitives/internal";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";

const about = { help: "Items.", unit: "items", label: "stream" } as const;
const items = defineMetric("test_items_total", { ...about, kind: "counter" });
const backlog = defineMetric("test_backlog", { ...about, kind: "gauge" });

function setUp() {
  const [world, memory] = [new World({ seed: 1 }), new InMemoryMeter()];
  const read = () => Object.fromEntries(memory.snapshots[0]?.numbers ?? []);
  return { world, meter: new NodeMeter(memory, world.clock()), read };
}

test("a gauge goes with its last owner, and a late value does not bring it back", () => {
  const { meter, read } = setUp();
  const [first, second] = [meter.scope(), meter.scope()];
  for (const scope of [first, second]) scope.gauge(backlog, "a").set(1);
  first[Symbol.dispose]();
  expect(read()).toEqual({ a: 1 });
  second[Symbol.dispose]();
  second.gauge(backlog, "a").set(2);
  expect(read()).toEqual({});
});

test("an ended counter expires, unless it has found a new owner", async () => {
  const { world, meter, read } = setUp();
  const scope = meter.scope();
  for (const label of ["ended", "resumed"]) scope.counter(items, label).add();
  scope[Symbol.dispose]();
  scope.counter(items, "late").add();
  await world.run(seriesRetentionMs - 1);
  meter.scope().counter(items, "resumed").add();
  expect(read()).toEqual({ ended: 1, resumed: 2, late: 1 });
  await world.run(seriesRetentionMs);
  expect(read()).toEqual({ resumed: 2 });
});

test("the oldest ended counters make room, and a living counter never does", () => {
  const { meter, read } = setUp();
  meter.scope().counter(items, "living").add();
  for (let at = 0; at < 3_000; at++) {
    using scope = meter.scope();
    scope.counter(items, `s${at}`).add();
  }
  const newest = Array.from({ length: 1_023 }, (_, at) => `s${3_000 - 1_023 + at}`);
  expect(Object.keys(read())).toEqual(["living", ...newest]);
});

test("the series for other labels goes when nothing counts under it", () => {
  const { meter, read } = setUp();
  const [many, last] = [meter.scope(), meter.scope()];
  for (let at = 0; at < 1_100; at++) many.gauge(backlog, `s${at}`).set(1);
  last.gauge(backlog, "last").set(2);
  many[Symbol.dispose]();
  expect(read()).toEqual({ other: 2 });
  last.gauge(backlog, "last").set(3);
  expect(read()).toEqual({ last: 3 });
});
