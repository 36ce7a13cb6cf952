import { expect, test } from "vitest";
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
          nowMs += 5;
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
  expect(order).toBe("aa ab cc bb c");
});
