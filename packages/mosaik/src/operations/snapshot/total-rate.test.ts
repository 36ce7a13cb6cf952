import { expect, test } from "vitest";
import { type Counter, counterOf, flowRate } from "./flow-rate.ts";
import { sharesOf, totalRate } from "./total-rate.ts";

/** The value of a counter at a second, if it exists and is seen then. */
type Course = (second: number) => number | undefined;

/** The counters that exist at a second, as a reader has them that looks every three seconds, at other times for each. */
function countersAt(now: number, courses: readonly Course[]): Counter[] {
  return courses.flatMap((course, phase) => {
    const history = [];
    for (let at = phase % 3; at < now; at += 3)
      history.push({ value: at, elapsedMs: (now - at) * 1_000 });
    const [count, last] = [course(now), history.at(-1)];
    return count === undefined ? [] : [counterOf(count, last && { ...last, history }, course)];
  });
}

function expectRate(
  courses: readonly Course[],
  [from, to]: [number, number],
  rate: number,
  share: number,
) {
  for (let now = from; now <= to; now++) {
    const shown = totalRate(countersAt(now, courses)) ?? 0;
    expect(Math.abs(shown / rate - 1), `${shown} at second ${now}`).toBeLessThan(share);
  }
}

/** Two counters that share five a second, in turns of eleven seconds. */
const first = (at: number): number => 5 * (11 * Math.floor(at / 22) + Math.min(11, at % 22));
const inTurns: Course[] = [first, (at) => 5 * at - first(at)];

test("a steady flow that two counters take in turns has a steady rate", () => {
  expectRate(inTurns, [20, 150], 5, 0.1);
});

test("the shares of the counters add up to the total", () => {
  const counters = countersAt(70, inTurns);
  const shareOf = sharesOf(counters);
  const [one = 0, other = 0] = counters.map((counter) => shareOf([counter]));
  expect(Math.min(one, other)).toBeGreaterThan(0);
  expect(one + other).toBeCloseTo(totalRate(counters) ?? 0);
});

test("a slow flow beside idle counters keeps its own rate", () => {
  const counters = countersAt(95, [(at) => Math.floor(at / 9), () => 7, () => 0]);
  expect(totalRate(counters)).toBeCloseTo(1 / 9);
  expect(totalRate(counters)).toBe(counters.map(flowRate)[0]);
});

test("slow flows add up", () => {
  const slow = [0, 3, 7].map((phase) => (at: number) => Math.floor((at + phase) / 10));
  expectRate(slow, [40, 150], 0.3, 0.3);
});

test("a counter that is found late adds its rate, and not its past", () => {
  expectRate([(at) => 5 * at, (at) => (at < 61 ? undefined : 1e6 + 5 * at)], [68, 90], 10, 0.01);
});

test("a new counter that takes over a flow is not counted twice", () => {
  const successor: Course = (at) => (at < 61 ? undefined : 5 * (at - 60));
  expectRate([(at) => 5 * Math.min(at, 60), successor], [68, 120], 5, 0.1);
});

test("a counter that begins anew takes nothing away from the others", () => {
  const courses: Course[] = [(at) => 5 * at, (at) => (at < 61 ? 1e6 : at - 61)];
  expectRate(courses, [55, 90], 5.5, 0.1);
});

test("flows that have stopped have the rate zero, and no counters have no rate", () => {
  const stopped = inTurns.map((course) => (at: number) => course(Math.min(at, 60)));
  expect(totalRate(countersAt(70, stopped))).toBe(0);
  expect(totalRate([])).toBeUndefined();
});
