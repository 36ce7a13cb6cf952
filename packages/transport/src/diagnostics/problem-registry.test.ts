import { createLogger, silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, test, vi } from "vitest";
import { diagnosticsLimits } from "../config.ts";
import { defineProblem } from "./problem.ts";
import { describeProblems, ProblemRegistry } from "./problem-registry.ts";

const Jammed = defineProblem<{ door: string }>("door.jammed", {
  severity: "error",
  title: ({ door }) => `The ${door} door is jammed`,
  remedy: "oil it",
});
const [front, back] = [{ door: "front" }, { door: "back" }];

function setUp() {
  const world = new World({ seed: 1 });
  const lines: string[] = [];
  const log = createLogger((level, _, message) => void lines.push(`${level}: ${message}`));
  const registry = new ProblemRegistry(world.clock());
  const shown = () => registry.status.value.problems;
  return { world, lines, log, registry, shown, problems: registry.createReporter(log) };
}

test("a problem keeps its start, and is logged when it begins, changes and ends", async () => {
  const { world, lines, shown, problems } = setUp();
  problems.set(Jammed, front, "rust");
  const since = shown()[0]?.since;
  await world.run(diagnosticsLimits.problemLogMs);
  for (const message of ["rust", "ice", "snow"]) problems.set(Jammed, front, message);
  expect(shown()).toMatchObject([{ message: "snow", since }]);
  problems.clear(Jammed);
  problems.clear(Jammed);
  expect(lines).toEqual([
    "error: rust",
    "error: ice",
    "info: the problem door.jammed is no longer reported",
  ]);
});

test("an owner clears only its own problems, and only those with the given facts", () => {
  const { log, registry, shown, problems } = setUp();
  registry.createReporter(log).set(Jammed, front, "other");
  for (const facts of [front, back]) problems.set(Jammed, facts, facts.door);
  problems.clear(Jammed, front);
  expect(shown()).toMatchObject([{ message: "other" }, { message: "back" }]);
  problems[Symbol.dispose]();
  expect(shown()).toMatchObject([{ message: "other" }]);
});

test("replace ends the problems that are not set again, and leaves the others untouched", () => {
  const { shown, problems } = setUp();
  for (const facts of [front, back]) problems.set(Jammed, facts, "rust");
  const [, kept] = shown();
  problems.replace(() => problems.set(Jammed, back, "rust"));
  expect(shown()).toHaveLength(1);
  expect(shown()[0]).toBe(kept);
});

test("a problem ends when its TTL has passed since it was last set, and renewing it sets no timer", async () => {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const after = vi.spyOn(clock, "after");
  const problems = new ProblemRegistry(clock).createReporter(silentLogger);
  for (let left = 5; left > 0; left--) {
    await world.run(100);
    problems.set(Jammed, front, "rust", undefined, { ttlMs: 1_000 });
  }
  expect(after).toHaveBeenCalledOnce();
  await world.run(999);
  expect(problems.has(Jammed)).toBe(true);
  await world.run(1);
  expect(problems.has(Jammed)).toBe(false);
});

test("the last call decides how long a problem lasts", async () => {
  const { world, shown, problems } = setUp();
  for (const facts of [front, back])
    problems.set(Jammed, facts, "rust", undefined, { ttlMs: 1_000 });
  problems.set(Jammed, front, "rust", undefined, { ttlMs: 10 });
  problems.set(Jammed, back, "rust");
  for (const ms of [10, 2_000]) {
    await world.run(ms);
    expect(shown()).toMatchObject([{ facts: back }]);
  }
});

test.for([-1, Number.NaN])("a TTL of %d is refused", (ttlMs) => {
  const { shown, problems } = setUp();
  expect(() => problems.set(Jammed, front, "rust", undefined, { ttlMs })).toThrow(RangeError);
  expect(shown()).toEqual([]);
});

test("the details of a problem are not sent to readers", () => {
  const { registry, problems } = setUp();
  problems.set(Jammed, front, "rust", { code: "secret" });
  expect(JSON.stringify(describeProblems(registry, "peer"))).not.toContain("secret");
});
