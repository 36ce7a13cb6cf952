import { seededRandom } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { compensationAttemptsMin } from "../config.ts";
import { postponementsMax } from "../failure.ts";
import { decideRetry, lastAttempt, type RetryBudget } from "./retry-policy.ts";

function twoAttempts(used: Partial<RetryBudget["used"]>): RetryBudget {
  const fresh = { attempt: 1, failures: 0, postponements: 0 };
  return { settings: { attempts: 2 }, used: { ...fresh, ...used }, isCompensating: false };
}

it("lost attempts do not count", () => {
  expect(lastAttempt(twoAttempts({ attempt: 4 }))).toBe(5);
});

it("a job with few attempts gets more to undo its steps", () => {
  expect(lastAttempt({ ...twoAttempts({}), isCompensating: true })).toBe(compensationAttemptsMin);
});

it("a postponement costs an attempt only after too many, and keeps its delay", () => {
  const postponement = { delayMs: 70, pausesQueue: false };
  const decide = (failures: number, postponements: number) =>
    decideRetry(twoAttempts({ failures, postponements }), postponement, seededRandom(1));
  expect(decide(1, postponementsMax - 1)).toEqual({ kind: "postponed", postponement });
  expect(decide(0, postponementsMax)).toEqual({ kind: "failed", retryInMs: 70 });
  expect(decide(1, postponementsMax)).toEqual({ kind: "failed", retryInMs: undefined });
});
