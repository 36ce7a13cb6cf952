import { silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { OverloadWatch } from "./overload-watch.ts";
import { ProblemRegistry } from "./problem-registry.ts";

/** A watch that has seen a refusal every nine seconds for 54 seconds. */
async function setUp() {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const registry = new ProblemRegistry(clock);
  const watch = new OverloadWatch(clock, registry.createReporter(silentLogger), "group book");
  const refuseAfter = async (ms: number): Promise<void> => {
    await world.run(ms);
    watch.refuse();
  };
  for (let left = 7; left > 0; left--) await refuseAfter(9_000);
  return { world, watch, refuseAfter, shown: () => registry.status.value.problems };
}

test("an overload is reported once it has lasted for a minute", async () => {
  const { refuseAfter, shown } = await setUp();
  await refuseAfter(5_999);
  expect(shown()).toEqual([]);
  await refuseAfter(1);
  expect(shown()).toMatchObject([{ name: "overload.lasting", facts: { subject: "group book" } }]);
});

test("the minute begins anew after ten seconds without a refusal", async () => {
  const { refuseAfter, shown } = await setUp();
  await refuseAfter(10_000);
  expect(shown()).toEqual([]);
});

test("the problem ends ten seconds after the last refusal", async () => {
  const { world, refuseAfter, shown } = await setUp();
  await refuseAfter(9_000);
  await refuseAfter(9_000);
  await world.run(9_999);
  expect(shown()).toHaveLength(1);
  await world.run(1);
  expect(shown()).toEqual([]);
});

test("disposing of the watch ends the problem", async () => {
  const { watch, refuseAfter, shown } = await setUp();
  await refuseAfter(9_000);
  watch[Symbol.dispose]();
  expect(shown()).toEqual([]);
});
