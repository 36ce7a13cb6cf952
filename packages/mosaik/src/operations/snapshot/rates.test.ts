import { expect, test } from "vitest";
import { advanceWindow, perSecond, type RateWindow } from "./rates.ts";

test.each([500, 990, 1_010, 2_000])(
  "an item a second is shown as 1 by a reader that looks every %i ms",
  (everyMs) => {
    const shown = new Set<number>();
    let window: RateWindow<number> | undefined;
    for (let at = 0; at < 300_000; at += everyMs) {
      window = advanceWindow(window, at, (earlier) => at - earlier);
      const [count, earlier] = [Math.floor(at / 1_000), Math.floor(window.before / 1_000)];
      if (at >= 2_500) shown.add(Math.round(perSecond(count, earlier, at - window.before) ?? 0));
    }
    expect([...shown]).toEqual([1]);
  },
);
