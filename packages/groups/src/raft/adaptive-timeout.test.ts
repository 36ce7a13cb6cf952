import { expect, it } from "vitest";
import { AdaptiveTimeout } from "./adaptive-timeout.ts";
import { raftLimits, timeoutDecayElections } from "./limits.ts";

const { heartbeatMs, minElectionMs, maxElectionMs, timeoutFactorMax } = raftLimits;

/** The factor some time after a delay. */
function factorAfter(delayMs: number, laterMs = 0): number {
  const core = { limits: raftLimits, now: 0 };
  const timeout = new AdaptiveTimeout(core);
  timeout.allowFor(delayMs);
  core.now = laterMs;
  timeout.allowFor(0);
  return timeout.factor;
}

it("timeouts are twice as long as a delay and a heartbeat, between their options and a maximum", () => {
  expect(factorAfter(heartbeatMs)).toBe(1);
  expect(factorAfter(minElectionMs - heartbeatMs)).toBe(2);
  expect(factorAfter(3 * minElectionMs)).toBe(timeoutFactorMax);
});

it("a delay is forgotten gradually, and a delay that no timeout survives never counts", () => {
  const decayMs = timeoutDecayElections * maxElectionMs;
  expect(factorAfter(3 * minElectionMs, decayMs / 2)).toBe((1 + timeoutFactorMax) / 2);
  expect(factorAfter(3 * minElectionMs, decayMs)).toBe(1);
  expect(factorAfter(timeoutFactorMax * maxElectionMs)).toBe(1);
});
