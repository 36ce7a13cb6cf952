import type { CalledFunctionInfo, ServedFunctionInfo } from "@mosaik/functions/internal";
import { expect, it } from "vitest";
import type { Fact } from "./fact.ts";
import { functionsOf } from "./functions.ts";
import { applyFacts, emptySnapshot } from "./snapshot.ts";

const identity = { name: "quote", function: "f1", version: 1, codec: "superjson/1" };

/** A report of a node that serves and calls the function. */
function report(
  at: number,
  served: Partial<ServedFunctionInfo>,
  called: Partial<CalledFunctionInfo>,
): Fact {
  const to = {
    served: {
      f1: {
        ...identity,
        running: 0,
        maxConcurrent: 8,
        streamed: [],
        subscription: false,
        calls: 0,
        failed: 0,
        recentPerSecond: 0,
        refused: 0,
        totalMs: 0,
        ...served,
      },
    },
    called: {
      f1: { ...identity, pending: 0, outcomes: {}, totalMs: 0, handlers: {}, ...called },
    },
    calledEarlier: {},
  };
  return { at, kind: "section", peer: "a", name: "functions", delta: { to } };
}

it("rates, failures and durations are those of the latest calls, on both sides", () => {
  const earlier = report(
    1_000,
    { calls: 100, failed: 100, totalMs: 5_000 },
    { outcomes: { ok: 10 }, totalMs: 100 },
  );
  const later = report(
    11_000,
    { calls: 120, failed: 105, totalMs: 5_040 },
    { outcomes: { ok: 20, declared: 8, HANDLER_FAILED: 2 }, totalMs: 300 },
  );
  const [quote] = functionsOf(applyFacts(emptySnapshot, [earlier, later]));
  expect(quote?.handlers[0]).toMatchObject({ callsPerSecond: 2, failedShare: 0.25, meanMs: 2 });
  expect(quote?.callers[0]).toMatchObject({ callsPerSecond: 2, failedShare: 0.1, meanMs: 10 });
});

it("one failure in twenty slow calls is about 5 % at every look, and stays in the total", () => {
  let snapshot = applyFacts(emptySnapshot, [report(40_000, { calls: 40, failed: 2 }, {})]);
  for (let calls = 41; calls <= 300; calls++) {
    const counts = { calls, failed: Math.floor(calls / 20) };
    snapshot = applyFacts(snapshot, [report(calls * 1_000, counts, {})]);
    const share = functionsOf(snapshot)[0]?.handlers[0]?.failedShare ?? 0;
    // Once a minute has been watched, it may hold one failure more or less.
    expect(Math.abs(share - 0.05)).toBeLessThan(calls > 100 ? 1 / 60 : 0.03);
  }
  const tick: Fact = { at: 400_000, kind: "section", peer: "a", name: "node", delta: { to: {} } };
  const [quote] = functionsOf(applyFacts(snapshot, [tick]));
  expect(quote?.handlers).toMatchObject([
    { callsPerSecond: 0, failedShare: undefined, failed: 15 },
  ]);
});

it("names the handlers that a caller avoids, and why", () => {
  const handlers = {
    b: { pending: 0, state: "circuit-open" },
    c: { pending: 1, state: "connected" },
  } as const;
  const [quote] = functionsOf(applyFacts(emptySnapshot, [report(1_000, {}, { handlers })]));
  expect(quote?.callers[0]?.avoided).toEqual([{ handler: "b", state: "circuit-open" }]);
});

it("a caller avoids no handler for its failures if all that it can reach fail", () => {
  const failing = { pending: 0, state: "circuit-open" } as const;
  const handlers = { b: failing, c: failing, d: { pending: 0, state: "unreachable" } } as const;
  const [quote] = functionsOf(applyFacts(emptySnapshot, [report(1_000, {}, { handlers })]));
  expect(quote?.callers).toMatchObject([
    { avoided: [{ handler: "d", state: "unreachable" }], hasNoHealthyHandler: true },
  ]);
});

it("calls that ended before the page was opened have no share of the last minute", () => {
  const facts = [1_000, 5_000].map((at) => report(at, { calls: 50, failed: 10 }, {}));
  const [quote] = functionsOf(applyFacts(emptySnapshot, facts));
  expect(quote?.handlers).toMatchObject([{ failedShare: undefined, failed: 10 }]);
});

it("a function that is down keeps the failures of its former callers", () => {
  const f1 = {
    ...identity,
    pending: 0,
    outcomes: { HANDLER_FAILED: 55 },
    totalMs: 1,
    handlers: {},
  };
  const to = { served: {}, called: {}, calledEarlier: { f1 } };
  const fact: Fact = { at: 1_000, kind: "section", peer: "a", name: "functions", delta: { to } };
  const snapshot = applyFacts(emptySnapshot, [fact]);
  expect(functionsOf(snapshot)).toEqual([]);
  expect(functionsOf(snapshot, ["f1"])).toMatchObject([
    { name: "quote", callers: [{ failed: 55 }] },
  ]);
});
