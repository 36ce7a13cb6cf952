import { expect, test } from "vitest";
import { countDiskWait, watchEventLoop } from "./event-loop.ts";
import { systemClock } from "./node.ts";

test("a blocking write delays the event loop, but is not counted as a stall", () => {
  let nowMs = 0;
  let fire = (): void => {};
  const after = (_: number, run: () => void) => {
    fire = run;
    return { cancel() {} };
  };
  const delays: number[] = [];
  const watch = watchEventLoop({ ...systemClock, monotonic: () => nowMs, after }, (ms) =>
    delays.push(ms),
  );
  nowMs = 3_250;
  countDiskWait(2_000);
  expect(watch.stalls(5_000)).toEqual([1_000]);
  fire();
  expect(delays).toEqual([3_000]);
  expect(watch.stalls(5_000)).toEqual([1_000, 0]);
});
