import { setTimeout as realSleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import {
  defineFunction,
  defineMap,
  defineStream,
  type PeerRule,
  silentLogger,
} from "../../src/index.ts";
import { createTestCluster, createTestNode, type TestNode } from "../../src/testing.ts";
import { defineZone, zones } from "../../src/zones/index.ts";

const [minute, day] = [60_000, 86_400_000];
const slow: PeerRule = () => realSleep(30, true);

/** Serves a function behind the rules of its definition and of its handler, and calls it. */
function callBehind(node: TestNode, call?: PeerRule, allow?: PeerRule): Promise<number> {
  const Echo = defineFunction("echo", {
    input: z.number(),
    output: z.number(),
    ...(call && { allow: { call } }),
  });
  node.functions.serve(Echo, (value) => value, allow && { allow });
  return node.functions.call(Echo, 1, { timeoutMs: minute });
}

/** Connects a consumer to a producer with a rule. */
async function subscribeBehind(ruleOf: (node: TestNode) => PeerRule | Promise<PeerRule>) {
  const cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  onTestFinished(() => cluster.close());
  const [source, sink] = [await cluster.addNode(), await cluster.addNode()];
  const Numbers = defineStream("numbers", { schema: z.number() });
  const producer = source.streams.produce(Numbers, { allow: await ruleOf(source) });
  sink.streams.consume(Numbers);
  await producer.send(1);
  return { cluster, producer };
}

test.each([
  ["a definition", slow, undefined],
  ["an option", undefined, slow],
  ["both", slow, slow],
])("time stands still during the real work of a rule in %s", async (_, call, allow) => {
  await using node = await createTestNode();
  const before = node.now();
  expect(await callBehind(node, call, allow)).toBe(1);
  expect(node.now()).toBe(before);
});

test("the rule of a zone holds time, and is told the time of the test after a skip", async () => {
  await using node = await createTestNode({ services: { zones: zones() } });
  await node.advance(day);
  const before = node.now();
  const join = vi.fn(slow);
  await node.zones.join(defineZone("staff", { join }));
  expect([node.now(), join.mock.lastCall?.[1]]).toEqual([before, before]);
});

test("one of two combined rules may sleep in virtual time while the other really works", async () => {
  // The test would hang if the sleep were taken for real work.
  await using node = await createTestNode({ patienceMs: day });
  const before = node.now();
  await callBehind(node, slow, () => node.sleep(2_000).then(() => true));
  expect(node.now() - before).toBe(2_000);
});

test.each([
  ["hangs", () => new Promise<void>(() => {})],
  ["sleeps for ever", (node: TestNode) => node.sleep(Number.POSITIVE_INFINITY)],
  ["sleeps for a minute", (node: TestNode) => node.sleep(minute)],
])("a rule that %s times out after ten virtual seconds", async (_, wait) => {
  using _warnings = vi.spyOn(console, "warn").mockImplementation(() => {});
  const error = vi.fn();
  const log = { ...silentLogger, error, child: () => log };
  await using node = await createTestNode({ log, patienceMs: 20, services: { zones: zones() } });
  const before = node.now();
  node.zones.join(defineZone("staff", { join: () => wait(node).then(() => true) })).catch(() => {});
  await node.advanceUntil(() => error.mock.calls.length > 0);
  expect(node.now() - before).toBe(10_000);
});

test("an answer ends at its `until`, although the time before that was skipped", async () => {
  const { cluster, producer } = await subscribeBehind((node) => {
    const until = new Date(node.now() + day);
    return async () => ({ until });
  });
  await cluster.advance(day - minute);
  expect(producer.trySend(2)).toBe("sent");
  await cluster.advance(2 * minute);
  expect(producer.trySend(3)).toBe("offline");
});

test("a month takes a few renewals, and does not interrupt a peer whose `until` keeps being extended", async () => {
  let questions = 0;
  const { cluster, producer } = await subscribeBehind(async (node) => {
    const banned = await node.open(defineMap("banned", { schema: z.boolean() }));
    return async ({ peer }, now) => {
      questions++;
      return !(await banned.has(peer)) && { until: new Date(now + minute) };
    };
  });
  const lost = cluster.advanceUntil(() => !producer.online, { withinMs: 30 * day });
  await expect(lost).rejects.toThrow("did not become true");
  expect(questions).toBeLessThan(20);
});

test("a renewal notices within 26 skipped seconds that a rule has changed its mind", async () => {
  let isAllowed = true;
  const { cluster, producer } = await subscribeBehind(() => () => realSleep(5, isAllowed));
  await cluster.advance(day);
  isAllowed = false;
  await cluster.advance(26_000);
  expect(producer.trySend(2)).toBe("offline");
});

test.each([1, 5])(
  "a rule that refuses by throwing removes a consumer within five minutes, skipped in %i steps",
  async (steps) => {
    let isCustomer = true;
    const { cluster, producer } = await subscribeBehind(() => async () => {
      if (!isCustomer) throw new Error("no customer found");
      return true;
    });
    isCustomer = false;
    for (let step = 0; step < steps; step++) await cluster.advance((5 * minute) / steps);
    expect(producer.trySend(2)).toBe("offline");
  },
);

test("an answer that nobody uses is forgotten in skipped time too", async () => {
  await using node = await createTestNode({ services: { zones: zones() } });
  let isAllowed = true;
  const Staff = defineZone("staff", { join: async () => isAllowed });
  await node.zones.join(Staff);
  isAllowed = false;
  await node.advance(30_000);
  const joining = node.advanceUntil(node.zones.join(Staff), { withinMs: 1_000 });
  await expect(joining).rejects.toThrow("did not settle");
});

test("renewals that hang do not keep a month from being skipped", async () => {
  let questions = 0;
  const { cluster, producer } = await subscribeBehind((node) => async () => {
    if (++questions > 2) await node.sleep(Number.POSITIVE_INFINITY);
    return true;
  });
  for (let round = 0; round < 3; round++) await cluster.advance(10 * day);
  expect(producer.online).toBe(true);
  expect(questions).toBeLessThan(20);
});

test.each<[string, PeerRule]>([
  ["throws", () => Promise.reject(new Error("down"))],
  [
    "cannot verify a further ticket",
    async (_, now) => ({ until: new Date(now + day), failure: new Error("down") }),
  ],
])("a node reports a problem for as long as its rule %s", async (_, failing) => {
  const healthy: PeerRule = async () => true;
  let rule = healthy;
  let problems = (): string[] => [];
  const { cluster } = await subscribeBehind((node) => {
    problems = () => node.status.value.problems.map(({ name }) => name);
    return (peer, now) => rule(peer, now);
  });
  rule = failing;
  await cluster.advance(26_000);
  expect(problems()).toEqual(["rule.failing"]);
  rule = healthy;
  await cluster.advance(26_000);
  expect(problems()).toEqual([]);
});
