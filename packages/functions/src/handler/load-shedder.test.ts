import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { LoadShedder } from "./load-shedder.ts";

test("a young call is shed if it would hold up the answer to an old call of the same turn", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  let now = 0;
  clock.monotonic = () => now;
  const shedder = new LoadShedder(clock);
  shedder.expire(10_000);
  expect(shedder.shed(10_000, 6_000)).toBe(false);
  expect(shedder.shed(100, 100)).toBe(false); // a hasty call does not shorten the turn
  now = 1_000;
  expect(shedder.shed(10_000, 10_000)).toBe(false);
  now = 1_001;
  expect(shedder.shed(10_000, 10_000)).toBe(true);
  await world.run(1);
  expect(shedder.shed(10_000, 10_000)).toBe(false);
});

test("a long turn lets a refusal prolong the shedding before that turn has ended", () => {
  const clock = new World({ seed: 1 }).clock();
  let now = 0;
  clock.monotonic = () => now;
  const shedder = new LoadShedder(clock);
  shedder.expire(10_000);
  shedder.start();
  now = 1_000;
  shedder.start();
  expect(shedder.shed(10_000, 4_000)).toBe(true);
  now = 10_999;
  expect(shedder.shed(10_000, 4_000)).toBe(true);
});
