import { expect, it } from "vitest";
import { prefetchMax } from "../config.ts";
import { Pace } from "./pace.ts";

const capacity = { concurrency: 4, usableSlots: 4, prefetches: true };

it("a new worker takes one job in each turn, and none in advance", () => {
  expect(new Pace().demand(capacity)).toEqual({ slots: 4, turnJobs: 1 });
});

it("quick handlers get jobs in advance only if the worker prefetches and has a slot", () => {
  const pace = new Pace();
  for (let run = 0; run < 200; run++) pace.observe(0);
  expect(pace.demand(capacity).slots).toBe(4 + prefetchMax);
  expect(pace.demand({ ...capacity, prefetches: false })).toEqual({ slots: 4, turnJobs: 4 });
  expect(pace.demand({ ...capacity, usableSlots: 0 }).slots).toBe(0);
});
