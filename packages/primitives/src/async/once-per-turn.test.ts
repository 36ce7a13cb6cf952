import { expect, test } from "vitest";
import { microtasks, OncePerTurn } from "./once-per-turn.ts";

/** A task on a clock whose turns the test ends by hand. */
function setUp(run: (task: OncePerTurn) => void = () => {}) {
  const queued: (() => void)[] = [];
  const counts = { runs: 0 };
  const task = new OncePerTurn({ soon: (call) => void queued.push(call) }, () => {
    counts.runs++;
    run(task);
  });
  const endTurn = (): void => {
    for (const call of queued.splice(0)) call();
  };
  return { task, queued, counts, endTurn };
}

test("many requests in one turn queue one callback, and the next turn starts afresh", () => {
  const { task, queued, counts, endTurn } = setUp();
  for (const turn of [1, 2]) {
    for (let request = 0; request < 100; request++) task.schedule();
    expect([queued.length, task.isScheduled, counts.runs]).toEqual([1, true, turn - 1]);
    endTurn();
    expect([queued.length, task.isScheduled, counts.runs]).toEqual([0, false, turn]);
  }
});

test("a function that schedules itself runs again in the next turn", () => {
  const { task, counts, endTurn } = setUp((self) => self.schedule());
  task.schedule();
  endTurn();
  endTurn();
  expect(counts.runs).toBe(2);
});

test("a function that has thrown can be scheduled again", () => {
  const { task, endTurn } = setUp(() => {
    throw new Error("broken");
  });
  task.schedule();
  expect(endTurn).toThrow("broken");
  task.schedule();
  expect(endTurn).toThrow("broken");
});

test("flushing runs a scheduled function now instead of later", () => {
  const { task, counts, endTurn } = setUp();
  task.flush();
  expect(counts.runs).toBe(0);
  task.schedule();
  task.flush();
  expect(counts.runs).toBe(1);
  endTurn();
  expect(counts.runs).toBe(1);
});

test("with microtasks the function runs before the caller's next await returns", async () => {
  let runs = 0;
  const task = new OncePerTurn(microtasks, () => runs++);
  task.schedule();
  task.schedule();
  expect(runs).toBe(0);
  await Promise.resolve();
  expect(runs).toBe(1);
});
