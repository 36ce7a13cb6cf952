import { World } from "@mosaik/testing";
import { describe, expect, test } from "vitest";
import { counterOf, flowRate } from "./flow-rate.ts";
import { advanceWindow, type RateWindow, samplesIn } from "./rates.ts";

type Counter = (atMs: number) => number | undefined;

/** A counter that grows by `batch` every `everyMs`. */
function batches(batch: number, everyMs: number): (atMs: number) => number {
  return (atMs) => batch * Math.floor(atMs / everyMs);
}

describe.each([1, 2, 3, 4, 5])("a reader that looks about once a second (seed %i)", (seed) => {
  /** The rates that it shows between two times. */
  function ratesOf(counter: Counter, fromMs: number, toMs: number): (number | undefined)[] {
    const random = new World({ seed }).random("looks");
    const rates: (number | undefined)[] = [];
    let window: RateWindow<number> | undefined;
    for (let at = 0; at < toMs; at += 700 + 600 * random.next()) {
      window = advanceWindow(
        window,
        at,
        (then) => at - then,
        (sample) => sample,
      );
      const history = samplesIn(window).map((then) => ({ value: then, elapsedMs: at - then }));
      expect(history.length).toBeLessThanOrEqual(26);
      const earlier = { value: window.before, elapsedMs: at - window.before, history };
      if (at >= fromMs) rates.push(flowRate(counterOf(counter(at) ?? 0, earlier, counter)));
    }
    return rates;
  }

  function expectAbout(rates: readonly (number | undefined)[], rate: number, share: number): void {
    expect(Math.max(...rates.map((each = 0) => Math.abs(each / rate - 1)))).toBeLessThan(share);
  }

  test("sees one item in ten seconds as 0.1 a second", () => {
    const rates = ratesOf(batches(1, 10_000), 35_000, 300_000);
    expect(new Set(rates.map((rate) => rate?.toFixed(1)))).toEqual(new Set(["0.1"]));
  });

  test.each([0, 2_000, 5_000, 8_000, 9_500])(
    "shows no other rate for such a flow when it begins to look %i ms after an item",
    (phaseMs) => {
      const rates = ratesOf((at) => 7 + batches(1, 10_000)(at + phaseMs), 0, 35_000);
      expect(new Set(rates.map((rate) => rate?.toFixed(1)))).toEqual(new Set([undefined, "0.1"]));
    },
  );

  test("calls a quiet counter idle after a long look, or at once if it has never counted", () => {
    expect(new Set(ratesOf(() => 7, 0, 20_000))).toEqual(new Set([undefined]));
    expect(new Set(ratesOf(() => 7, 20_000, 90_000))).toEqual(new Set([0]));
    expect(new Set(ratesOf(() => 0, 1, 20_000))).toEqual(new Set([0]));
  });

  test("sees a steady 20 a second as that", () => {
    expectAbout(ratesOf(batches(1, 50), 3_000, 300_000), 20, 0.03);
  });

  test("sees 20 a second that arrive in batches of 128 as that", () => {
    expectAbout(ratesOf(batches(128, 6_400), 45_000, 300_000), 20, 0.15);
  });

  test("follows a flow that slows down within 25 seconds", () => {
    const slowing: Counter = (at) => batches(1, 10)(Math.min(at, 100_000)) + batches(1, 200)(at);
    expectAbout(ratesOf(slowing, 125_000, 200_000), 5, 0.05);
  });

  test.each([
    { everyMs: 50, withinMs: 10_000 },
    { everyMs: 10_000, withinMs: 45_000 },
  ])(
    "sees an item every $everyMs ms stop for good within $withinMs ms",
    ({ everyMs, withinMs }) => {
      const stopping: Counter = (at) => batches(1, everyMs)(Math.min(at, 100_000));
      expect(new Set(ratesOf(stopping, 100_000 + withinMs, 300_000))).toEqual(new Set([0]));
    },
  );

  test.each([undefined, 1e6])("rates a counter that begins anew after being %s", (before) => {
    const anew: Counter = (at) => (at < 100_000 ? before : batches(1, 50)(at - 100_000));
    expect(ratesOf(anew, 100_000, 102_000)[0]).toBeUndefined();
    expectAbout(ratesOf(anew, 107_000, 200_000), 20, 0.05);
  });
});
