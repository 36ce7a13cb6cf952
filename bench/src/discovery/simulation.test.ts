import { expect, test } from "vitest";
import { Simulation } from "./simulation.ts";

// The hosts have only a part of a service's context, so the compiler does not notice when discovery needs more.
test("simulated hosts find each other through their seeds", async () => {
  const simulation = new Simulation(10, false);
  await simulation.until(() => simulation.isComplete);
  expect(simulation.isComplete).toBe(true);
});
