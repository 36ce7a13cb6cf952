import { expect, it } from "vitest";
import { AdaptiveTimeout } from "./adaptive-timeout.ts";
import { raftLimits, timeoutDecayElections } from "./limits.ts";

const { heartbeatMs, electionMinMs, electionMaxMs, timeoutFactorMax } = raftLimits;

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
  expect(factorAfter(electionMinMs - heartbeatMs)).toBe(2);
  expect(factorAfter(3 * electionMinMs)).toBe(timeoutFactorMax);
});

it("a delay is forgotten gradually, and a delay that no timeout survives never counts", () => {
  const decayMs = timeoutDecayElections * electionMaxMs;
  expect(factorAfter(3 * electionMinMs, decayMs / 2)).toBe((1 + timeoutFactorMax) / 2);
  expect(factorAfter(3 * electionMinMs, decayMs)).toBe(1);
  expect(factorAfter(timeoutFactorMax * electionMaxMs)).toBe(1);
});
