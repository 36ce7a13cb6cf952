import { totalRate } from "mosaik/internal";
import { expect, it } from "vitest";
import { diagramOf } from "../screens/topology/diagram.ts";
import { messageFlows } from "../screens/topology/flows.ts";
import type { Fact } from "./fact.ts";
import { applyFacts, emptySnapshot } from "./snapshot.ts";
import { View } from "./view.ts";

const identity = { name: "price", function: "f1", version: 1, codec: "superjson/1" };
const idle = { running: 0, maxConcurrent: 8, streamed: [], subscription: false, failed: 0 };

function served(peer: string, at: number, calls: number): Fact {
  const f1 = { ...identity, ...idle, recentPerSecond: 0, refused: 0, totalMs: 0, calls };
  const to = { served: { f1 }, called: {}, calledEarlier: {} };
  return { at, kind: "section", peer, name: "functions", delta: { to } };
}

/**
 * Makes five calls a second for two minutes, and returns the views from the twentieth second on. Each handler reports
 * its changes and its clock at its own moments, as it does to the inspector's server.
 */
function watch(
  handlerAt: (atMs: number) => string,
  { pace = 1, leavesAtMs = Number.POSITIVE_INFINITY } = {},
): View[] {
  const handlers = ["ann", "bob"].map((peer, at) => ({ peer, phaseMs: at * 1_400, calls: 100 }));
  const entry = (peer: string) => ({
    tags: [`name=${peer}`],
    addresses: [],
    offers: {},
    signedAt: 0,
  });
  let snapshot = applyFacts(
    emptySnapshot,
    handlers.map(({ peer }) => ({ at: 1, kind: "entry", peer, entry: entry(peer) })),
  );
  const views: View[] = [];
  for (let at = 200; at < 120_000; at += 200) {
    const facts: Fact[] = [];
    for (const handler of handlers) {
      const { peer, phaseMs } = handler;
      if (peer === "ann" && at === leavesAtMs) facts.push({ at, kind: "left", peer, reason: "" });
      if (peer === "ann" && at >= leavesAtMs) continue;
      if (handlerAt(at) === peer) handler.calls++;
      if ((at + phaseMs) % (1_000 * pace) === 0) facts.push(served(peer, at, handler.calls));
      if ((at + phaseMs + 400) % (2_000 * pace) === 0)
        facts.push({ at, kind: "section", peer, name: "node", delta: { to: { at } } });
    }
    snapshot = applyFacts(snapshot, facts);
    if (at >= 20_000 * pace && at % 600 === 0) views.push(new View(snapshot, []));
  }
  return views;
}

const inTurns = (turnMs: number) => (at: number) => (Math.floor(at / turnMs) % 2 ? "ann" : "bob");
const rateIn = ({ functions }: View) => totalRate(functions[0]?.counters ?? []);
const sum = (rates: readonly (number | undefined)[]) =>
  rates.reduce((total: number, rate = 0) => total + rate, 0);

function expectFive(rates: readonly (number | undefined)[]): void {
  expect(Math.max(...rates.map((rate = 0) => Math.abs(rate - 5)))).toBeLessThan(0.4);
}

it.each([2_200, 4_600, 7_000, 13_000, 31_000])(
  "five calls a second are that everywhere, if two handlers take turns of %i ms",
  (turnMs) => {
    const views = watch(inTurns(turnMs));
    const handlersOf = ({ functions }: View) => functions.flatMap(({ handlers }) => handlers);
    const arrowsOf = (view: View) => diagramOf(messageFlows(view)).arrows;
    expectFive(views.map((view) => sum(handlersOf(view).map((one) => one.callsPerSecond))));
    expectFive(views.map((view) => sum(arrowsOf(view).map(({ perSecond }) => perSecond))));
    expectFive(views.map(rateIn));
  },
);

it("the rate of a function stays when the handler that had all its calls leaves", () => {
  const views = watch((at) => (at < 60_000 ? "ann" : "bob"), { leavesAtMs: 60_200 });
  expectFive(views.map(rateIn));
});

it("a large network, whose nodes are read less often, has the same rate", () => {
  expectFive(watch(inTurns(400), { pace: 4 }).map(rateIn));
});

/** The calls that a handler has served by a time, or `undefined` while its node is not there. */
type Course = (atMs: number) => number | undefined;

/** The rates of a function in each second between two times, as its handlers report their changes and their clocks. */
function ratesOf(courses: readonly Course[], fromMs: number, toMs: number): (number | undefined)[] {
  let snapshot = emptySnapshot;
  const rates: (number | undefined)[] = [];
  for (let at = 1_000; at <= toMs; at += 1_000) {
    const facts = courses.flatMap((course, index): Fact[] => {
      const [peer, calls] = [`handler${index}`, course(at)];
      if (calls === undefined) return [{ at, kind: "left", peer, reason: "" }];
      const clock: Fact = { at, kind: "section", peer, name: "node", delta: { to: { at } } };
      return [served(peer, at, calls), ...(at % 2_000 === 0 ? [clock] : [])];
    });
    snapshot = applyFacts(snapshot, facts);
    if (at >= fromMs) rates.push(rateIn(new View(snapshot, [])));
  }
  return rates;
}

const highest = (rates: readonly (number | undefined)[]) =>
  Math.max(...rates.map((rate = 0) => rate));
const shown = (rates: readonly (number | undefined)[]) =>
  new Set(rates.map((rate) => rate?.toFixed(1)));

it.each([10_000, 11_000, 12_000, 25_000, 40_000, 50_000])(
  "the burst of a handler that has left does not return with a new handler %i ms later",
  (pauseMs) => {
    const resumedMs = 41_000 + pauseMs;
    const courses: Course[] = [
      (at) => (at > 41_000 ? undefined : at / 50 + (at >= 40_000 ? 3_000 : 0)),
      (at) => (at < resumedMs ? undefined : (at - resumedMs) / 50),
    ];
    const rates = ratesOf(courses, resumedMs, resumedMs + 30_000);
    expect(highest(rates)).toBeLessThan(21);
    expect(shown(rates.slice(7))).toEqual(new Set(["20.0"]));
  },
);

it.each([
  { handlers: 1, beganMs: 0 },
  { handlers: 2, beganMs: 0 },
  { handlers: 1, beganMs: 34_000 },
])(
  "rare calls do not revive the rate that $handlers handlers had from $beganMs ms until they stopped",
  ({ handlers, beganMs }) => {
    const former = (at: number) => Math.max(0, Math.min(at, 40_000) - beganMs) / 50 / handlers;
    const rare = (at: number) => Math.max(0, Math.floor((at - 46_000) / 5_000));
    const courses = [(at: number) => former(at) + rare(at), former].slice(0, handlers);
    const rates = ratesOf(courses, 50_000, 110_000);
    expect(rates[0]).toBe(0);
    expect(highest(rates)).toBeLessThan(0.45);
    expect(Math.min(...rates.slice(12).map((rate = 0) => rate))).toBeGreaterThan(0.14);
  },
);

it("a flow that resumes after a stop has its rate without the pause", () => {
  const resuming: Course = (at) => (Math.min(at, 40_000) + Math.max(0, at - 50_000)) / 50;
  expect(shown(ratesOf([resuming], 55_000, 80_000))).toEqual(new Set(["20.0"]));
});

it.each([
  { everyMs: 5_000, takesMs: 1_000, within: 0.1 },
  { everyMs: 15_000, takesMs: 4_000, within: 5 },
])("batches every $everyMs ms keep their mean", ({ everyMs, takesMs, within }) => {
  const batches: Course = (at) =>
    (everyMs / 50) * (Math.floor(at / everyMs) + Math.min(1, (at % everyMs) / takesMs));
  const errors = ratesOf([batches], 60_000, 150_000).map((rate = 0) => Math.abs(rate - 20));
  expect(highest(errors)).toBeLessThan(within);
});
