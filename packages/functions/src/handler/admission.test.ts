import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { Admission } from "./admission.ts";
import type { RunningCall } from "./running-call.ts";

test("the timer of a round is set only after its turn, so that the process gets to its I/O", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const after = clock.after.bind(clock);
  const timersMs: number[] = [];
  let now = 0;
  clock.monotonic = () => now;
  clock.after = (ms, run) => {
    if (ms > 0) timersMs.push(ms); // a virtual clock ends a turn with a timer of 0 ms
    return after(ms, run);
  };
  using admission = new Admission(clock);
  for (let left = 11; left > 0; left--) admission.expire({ timeoutMs: 3_000 } as RunningCall);
  expect(timersMs).toEqual([]);
  now = 500; // handlers have blocked for longer than the round
  await world.run(1);
  expect(timersMs).toEqual([expect.closeTo(10)]);
});
