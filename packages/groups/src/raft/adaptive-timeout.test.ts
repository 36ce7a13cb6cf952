import { expect, it } from "vitest";
import { AdaptiveTimeout } from "./adaptive-timeout.ts";
import { raftLimits, timeoutDecayElections } from "./limits.ts";

const { heartbeatMs, minElectionMs, maxElectionMs, timeoutFactorMax } = raftLimits;

/** The factor by which a member extends its timeouts, `laterMs` after its event loop or disk has stalled for `delayMs`. */
function factorAfter(delayMs: number, laterMs = 0): number {
  const core = { limits: raftLimits, now: 0 };
  const timeout = new AdaptiveTimeout(core);
  timeout.allowFor(delayMs);
  core.now = laterMs;
  timeout.allowFor(0);
  return timeout.factor;
}

it("a stall extends the shortest timeout to twice the sum of the stall and a heartbeat, up to a maximum", () => {
  expect(factorAfter(heartbeatMs)).toBe(1);
  expect(factorAfter(minElectionMs - heartbeatMs)).toBe(2);
  expect(factorAfter(3 * minElectionMs)).toBe(timeoutFactorMax);
});

it("extended timeouts shrink back steadily, and a stall as long as the longest possible timeout extends nothing", () => {
  const decayMs = timeoutDecayElections * maxElectionMs;
  expect(factorAfter(3 * minElectionMs, decayMs / 2)).toBe((1 + timeoutFactorMax) / 2);
  expect(factorAfter(3 * minElectionMs, decayMs)).toBe(1);
  expect(factorAfter(timeoutFactorMax * maxElectionMs)).toBe(1);
});

it("a follower's first pause does not extend its refusal to vote, but any further delay does", () => {
  const core = { limits: raftLimits, now: 0 };
  const timeout = new AdaptiveTimeout(core);
  timeout.allowForFollowerPause(3 * minElectionMs);
  timeout.allowForFollowerPause(heartbeatMs); // too short to count
  expect([timeout.factor, timeout.voteFactor]).toEqual([timeoutFactorMax, 1]);
  timeout.allowForFollowerPause(minElectionMs);
  expect(timeout.voteFactor).toBe(timeoutFactorMax);

  core.now = timeoutDecayElections * maxElectionMs;
  timeout.allowForFollowerPause(3 * minElectionMs);
  expect(timeout.voteFactor).toBe(1);
  timeout.allowFor(minElectionMs);
  expect(timeout.voteFactor).toBe(timeoutFactorMax);
});
