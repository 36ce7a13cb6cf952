import { expect, test } from "vitest";
import { readSliceMs } from "../../config.ts";
import { ReadSlices } from "./read-slices.ts";

test("slow reads of several clients let the event loop turn, and the clients take turns", () => {
  let nowMs = 0;
  const later: (() => void)[] = [];
  const slices = new ReadSlices({ monotonic: () => nowMs, soon: (run) => void later.push(run) });
  let order = "";
  for (const name of "abc") {
    let left = 3;
    const answer = (): void => {
      for (; left > 0 && slices.admit(answer); left--) {
        slices.run(() => {
          nowMs += 0.6 * readSliceMs;
          order += name;
        });
      }
    };
    answer();
  }
  for (let turn = later.shift(); turn !== undefined; turn = later.shift()) {
    order += " ";
    turn();
  }
  expect(order).toBe("aa ab cc bb c ");
});

test("the reads of earlier turns do not count against a slice", () => {
  let nowMs = 0;
  const later: (() => void)[] = [];
  const slices = new ReadSlices({ monotonic: () => nowMs, soon: (run) => void later.push(run) });
  for (let turn = 0; turn < 5; turn++) {
    expect(slices.admit(() => {})).toBe(true);
    slices.run(() => {
      nowMs += 0.6 * readSliceMs;
    });
    later.shift()?.();
  }
});
