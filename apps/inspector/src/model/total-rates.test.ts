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
