import { silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { FailureWatch } from "./failure-watch.ts";
import { ProblemRegistry } from "./problem-registry.ts";

const refused = Object.assign(new TypeError("the password is 1234"), { code: "EAUTH" });

/** A watch with a threshold of three, whose handler has failed some times, and then rested. */
async function setUp(failures: number, restMs = 30_000) {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const registry = new ProblemRegistry(clock);
  const problems = registry.createReporter(silentLogger);
  const facts = { subject: "the queue mails" };
  const watch = new FailureWatch({ clock, problems, facts, threshold: 3 });
  for (let left = failures; left > 0; left--) watch.fail(refused);
  await world.run(restMs);
  return { world, watch, shown: () => registry.status.value.problems };
}

test("a handler is reported once it has failed for 30 seconds, without the error's message", async () => {
  const { world, watch, shown } = await setUp(10, 29_999);
  watch.fail(refused);
  expect(shown()).toEqual([]);
  await world.run(1);
  watch.failAgain(refused);
  expect(shown()[0]?.message).toMatch(/the queue mails .* TypeError \(EAUTH\)$/);
  expect(JSON.stringify(shown())).not.toContain("password");
});

test("only first failures count towards the threshold", async () => {
  const { watch, shown } = await setUp(2);
  watch.failAgain(refused);
  expect(shown()).toEqual([]);
  watch.fail(refused);
  expect(shown()).toHaveLength(1);
});

test("a success ends the problem, and the 30 seconds begin anew", async () => {
  const { watch, shown } = await setUp(2);
  watch.fail(refused);
  watch.succeed();
  for (let left = 3; left > 0; left--) watch.fail(refused);
  expect(shown()).toEqual([]);
});

test("the problem ends five minutes after the last failure", async () => {
  const { world, watch, shown } = await setUp(2);
  watch.fail(refused);
  await world.run(100_000);
  watch.fail(refused);
  await world.run(299_999);
  expect(shown()).toHaveLength(1);
  await world.run(1);
  expect(shown()).toEqual([]);
});

test("a watch that was disposed of reports nothing", async () => {
  const { watch, shown } = await setUp(2);
  watch.fail(refused);
  watch[Symbol.dispose]();
  watch.fail(refused);
  expect(shown()).toEqual([]);
});

test("a handler may throw anything", async () => {
  const { watch, shown } = await setUp(2);
  watch.fail("the password is 1234");
  expect(shown()[0]?.message).toMatch(/a value that is not an Error$/);
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  watch.fail(proxy);
  expect(shown()[0]?.message).toMatch(/an error that cannot be read$/);
});
