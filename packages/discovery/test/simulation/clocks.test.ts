/** @module-tag slow */

import { expect, inject, test } from "vitest";
import { Cluster, type ClusterNode, knownTo, warnings } from "../cluster.ts";

const hourMs = 3_600_000;
const wrongClocks = [-hourMs, hourMs, -60_000, 60_000, -24 * hourMs, 24 * hourMs].slice(
  0,
  inject("casesMax"),
);

test.each(wrongClocks)(
  "a node whose clock was %d ms ahead is known within seconds of its correction",
  async (skewMs) => {
    const cluster = new Cluster({ seed: 40 });
    await cluster.startAll(["seed", "a", "b"]);
    const late = await cluster.start("late", { skewMs });
    await cluster.world.run(400_000);
    late.clock.step(-skewMs);
    await cluster.converge({ withinMs: 3_000 });
    await cluster.close();
  },
);

test.each(wrongClocks)(
  "nodes whose seed's clock was %d ms ahead find each other within seconds of its correction",
  async (skewMs) => {
    const cluster = new Cluster({ seed: 41 });
    const seed = await cluster.start("seed", { skewMs });
    await cluster.startAll(["a", "b", "c"]);
    await cluster.world.run(400_000);
    seed.clock.step(-skewMs);
    await cluster.converge({ withinMs: 3_000 });
    await cluster.close();
  },
);

test.each(wrongClocks)(
  "a known node whose clock is set wrong by %d ms for ten minutes is known again at once",
  async (skewMs) => {
    const cluster = new Cluster({ seed: 42 });
    const [, wrong] = await cluster.startAll(["seed", "a", "b", "c"]);
    await cluster.converge({ withinMs: 3_000 });
    await cluster.world.run(20_000);
    wrong?.clock.step(skewMs);
    await cluster.world.run(600_000);
    wrong?.clock.step(-skewMs);
    await cluster.converge({ withinMs: 3_000 });
    await cluster.world.run(400_000);
    await cluster.converge({ withinMs: 1 });
    await cluster.close();
  },
);

test("a node that others know with an entry from the future is known to all after a restart", async () => {
  const cluster = new Cluster({ seed: 43 });
  const [seed, a] = await cluster.startAll(["seed", "a"], { skewMs: hourMs });
  await cluster.converge({ withinMs: 3_000 });
  cluster.kill(a as ClusterNode);
  (seed as ClusterNode).clock.step(-hourMs);
  await cluster.startAll(["a", "b", "c"]);
  await cluster.converge({ withinMs: 5_000 });
  await cluster.close();
});

test("a node tells how its clock differs from those of its peers", async () => {
  const cluster = new Cluster({ seed: 44 });
  const [seed] = await cluster.startAll(["seed", "a", "b"]);
  const late = await cluster.start("late", { skewMs: -hourMs });
  await cluster.world.run(5_000);
  const { clock } = late.discovery;
  expect(clock.aheadMs).toBeCloseTo(-hourMs, -2);
  expect([...clock.differing.keys()]).toEqual([seed?.peer]);
  expect(knownTo(late)).toEqual([]);
  late.clock.step(hourMs);
  expect(late.discovery.clock.aheadMs).toBeCloseTo(0, -2);
  expect(late.discovery.clock.differing.size).toBe(0);
  await cluster.close();
});

test("a node with a wrong clock and those that refuse it warn of that once", async () => {
  const cluster = new Cluster({ seed: 45 });
  const [atSeed, atA, atWrong] = [warnings(), warnings(), warnings()];
  await cluster.start("seed", atSeed);
  await cluster.start("a", atA);
  await cluster.start("b");
  const init = { skewMs: -hourMs, log: atWrong.log };
  const wrong = await cluster.start("wrong", { ...init, seeds: ["seed", "a"] });
  await cluster.world.run(300_000);
  const { peer } = wrong;
  for (const { lines } of [atSeed, atA]) {
    expect(lines).toMatchObject([
      {
        message: expect.stringMatching(
          /^the clock of the peer \S+ is 3600 s behind that of this machine.*NTP$/,
        ),
        facts: {
          peer,
          here: expect.stringMatching(/T00:00/),
          there: expect.stringMatching(/T23:00/),
        },
      },
    ]);
  }
  expect(atWrong.lines).toMatchObject([
    {
      message: expect.stringMatching(
        /^the clock of this machine is 3600 s behind those of its peers.*NTP$/,
      ),
      facts: { here: expect.stringMatching(/T23:00/), there: expect.stringMatching(/T00:00/) },
    },
  ]);
  await cluster.close();
});

test("a clock that still differs after a lost connection is shown as a problem again", async () => {
  const cluster = new Cluster({ seed: 47 });
  const seed = await cluster.start("seed");
  const wrong = await cluster.start("wrong", { skewMs: -hourMs });
  const isShown = (): boolean =>
    wrong.network.status.value.problems.some(({ name }) => name === "clock.differs");
  await cluster.world.runUntil(isShown, { withinMs: 10_000 });
  cluster.memory.stall(seed.peer, wrong.peer);
  await cluster.world.runUntil(() => !isShown(), { withinMs: 20_000 });
  cluster.memory.heal();
  await cluster.world.runUntil(isShown, { withinMs: 30_000 });
  await cluster.close();
});

test("clocks that are corrected at different moments cause no warning", async () => {
  const cluster = new Cluster({ seed: 46 });
  const { log, lines } = warnings();
  const nodes = await cluster.startAll(["seed", "a", "b"], { skewMs: -hourMs, log });
  await cluster.converge({ withinMs: 3_000 });
  for (const { clock } of nodes) {
    clock.step(hourMs);
    await cluster.world.run(500);
  }
  await cluster.world.run(60_000);
  expect(lines).toEqual([]);
  await cluster.close();
});
