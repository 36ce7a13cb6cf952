/** @module-tag slow */

import { expect, test } from "vitest";
import { defineStream } from "../../../packages/streams/src/index.ts";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";
import type { Workload } from "./workload.ts";

async function expectSameCourse(scenario: string, seed: number): Promise<void> {
  const workloads = scenarios.get(scenario) ?? [];
  const outcome = await simulate(workloads, seed);
  expect(outcome).toMatchObject({ violations: [], errors: [] });
  expect(outcome.counts["faults"]).toBeGreaterThan(0);
  expect(await simulate(workloads, seed)).toEqual(outcome);
}

test("a seed always takes the same course", () => expectSameCourse("definitions", 1));

test("one different byte on the network changes the hash, although the events are the same", async () => {
  const Words = defineStream<string>("words");
  const send = async (word: string) => {
    const workload: Workload = {
      name: "one word",
      plan: () => null,
      conditions: () => ({ dataNodes: 0 }),
      plantedBugs: [],
      create(sim) {
        const [from, to] = [sim.addMachine({ name: "from" }), sim.addMachine({ name: "to" })];
        return {
          async start() {
            await Promise.all([from.start(), to.start()]);
            const consumer = to.process?.node.streams.consume(Words);
            await from.process?.node.streams.produce(Words).send(word);
            expect(await consumer?.receive({ timeoutMs: 60_000 })).toBe(word);
          },
          settle: async () => {},
          check: () => [],
        };
      },
    };
    const events: string[] = [];
    const { hash, errors } = await simulate([workload], 1, (line) => events.push(line));
    expect(errors).toEqual([]);
    return { hash, events };
  };
  const [first, again, other] = [await send("cat"), await send("cat"), await send("car")];
  expect(again).toEqual(first);
  expect(other.events).toEqual(first.events);
  expect(other.hash).not.toBe(first.hash);
});

test("lowered limits end with their seed, even if it throws", async () => {
  const limits = { page: 100 };
  const broken: Workload = {
    name: "broken",
    plan: () => null,
    conditions: () => ({}),
    limits: (_plan, isAlone) => [[limits, { page: isAlone ? 2 : 3 }]],
    plantedBugs: [],
    create: () => expect.unreachable(`pages of ${limits.page}`),
  };
  await expect(simulate([broken], 1)).rejects.toThrow("pages of 2");
  await expect(simulate([broken, broken], 1)).rejects.toThrow("pages of 3");
  expect(limits).toEqual({ page: 100 });
});

// On every change, each workload runs alone, and the test above repeats a seed.
test(
  "the workloads keep their promises together, and a seed always takes the same course",
  {
    tags: "nightly",
    timeout: 600_000,
  },
  () => expectSameCourse("all", 16),
);
