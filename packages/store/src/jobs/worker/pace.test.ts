import { expect, it } from "vitest";
import { prefetchMax } from "../config.ts";
import { Pace } from "./pace.ts";

const capacity = { concurrency: 4, usableSlots: 4, prefetches: true };

it("a new worker takes one job in each quantum, and none in advance", () => {
  expect(new Pace().demand(capacity)).toEqual({ slots: 4, quantumJobs: 1 });
});

/** A worker with handlers of 5 ms whose requests have taken these times. */
function paceAfter(...requestsMs: number[]): Pace {
  const pace = new Pace();
  for (let run = 0; run < 200; run++) pace.observe(4.99);
  for (const tookMs of requestsMs) pace.answered({ dataNode: "a", tookMs, completed: 200 });
  return pace;
}

it("a worker holds the work of two round trips and a quantum, up to half a second", () => {
  expect(paceAfter(170, 150, 180).demand(capacity).slots).toBe((4 * 320) / 5);
  expect(paceAfter(900, 900).demand(capacity).slots).toBe((4 * 500) / 5);
});

it("distance changes nothing for a worker that does not prefetch", () => {
  const jobs = { concurrency: 50, usableSlots: 50, prefetches: false };
  expect(paceAfter(150, 150).demand(jobs)).toEqual({ slots: 50, quantumJobs: 4 });
});

it("a worker learns its round trip anew from another data node", () => {
  const pace = paceAfter(1, 1);
  pace.answered({ dataNode: "b", tookMs: 150, completed: 200 });
  expect(pace.demand(capacity)).toEqual(paceAfter(150).demand(capacity));
});

it("a distant worker whose handlers have stalled takes nothing in advance", () => {
  const pace = paceAfter(150, 150);
  pace.reset();
  expect(pace.demand(capacity)).toEqual({ slots: 4, quantumJobs: 1 });
});

it("quick handlers get jobs in advance only if the worker prefetches and has a slot", () => {
  const pace = new Pace();
  for (let run = 0; run < 200; run++) pace.observe(0);
  expect(pace.demand(capacity).slots).toBe(4 + prefetchMax);
  expect(pace.demand({ ...capacity, prefetches: false })).toEqual({ slots: 4, quantumJobs: 4 });
  expect(pace.demand({ ...capacity, usableSlots: 0 }).slots).toBe(0);
});
