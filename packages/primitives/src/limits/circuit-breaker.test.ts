import { expect, it } from "vitest";
import { CircuitBreaker } from "./circuit-breaker.ts";

/** A circuit that has opened at time 0. */
function opened(): CircuitBreaker {
  const circuit = new CircuitBreaker({ failures: 3, firstMs: 1_000, longestMs: 3_000 });
  expect([circuit.fail(0), circuit.fail(0), circuit.fail(0)]).toEqual([false, false, true]);
  return circuit;
}

it("a circuit opens after failures in a row, and one success between them keeps it closed", () => {
  const circuit = new CircuitBreaker({ failures: 2, firstMs: 1_000, longestMs: 3_000 });
  circuit.fail(0);
  circuit.succeed();
  expect(circuit.fail(0)).toBe(false);
  expect(circuit.allows(0)).toBe(true);
  expect(circuit.fail(0)).toBe(true);
  expect(circuit.allows(999)).toBe(false);
});

it("an open circuit allows one call after a while, whose success closes it", () => {
  const circuit = opened();
  expect([circuit.allows(999), circuit.allows(1_000)]).toEqual([false, true]);
  circuit.start(1_000);
  expect(circuit.allows(3_999)).toBe(false);
  circuit.succeed();
  expect([circuit.isOpen, circuit.allows(1_001)]).toEqual([false, true]);
});

it("each attempt that fails doubles the wait up to a limit; late failures of others do not", () => {
  const circuit = opened();
  circuit.fail(500);
  let now = 1_000;
  for (const waitMs of [2_000, 3_000, 3_000]) {
    expect(circuit.allows(now)).toBe(true);
    circuit.start(now);
    circuit.fail(now);
    expect([circuit.allows(now + waitMs - 1), circuit.allows(now + waitMs)]).toEqual([false, true]);
    now += waitMs;
  }
});

it("an attempt that told nothing about the handler leaves room for the next", () => {
  const circuit = opened();
  circuit.start(1_000);
  circuit.release();
  expect(circuit.allows(1_000)).toBe(true);
});

it("a call that is sent although the circuit is open does not lengthen the wait", () => {
  const circuit = opened();
  circuit.start(500);
  circuit.fail(600);
  expect(circuit.allows(1_000)).toBe(true);
});

it("a trial that hangs is followed by another after the longest wait", () => {
  const circuit = opened();
  expect([1_000, 3_999, 4_000].map((now) => circuit.start(now))).toEqual([true, false, true]);
});
