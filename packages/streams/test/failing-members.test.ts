import * as v from "valibot";
import { expect, it } from "vitest";
import { defineStream } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Count = defineStream("count", { schema: v.number() });
const Positive = defineStream("count", { schema: v.pipe(v.number(), v.minValue(0)) });

/** Starts a member whose behaviour the test changes as it goes. */
async function memberOf(cluster: Cluster, stream = Count) {
  const node = await cluster.node();
  const member = { node, failsOn: (_item: number) => false, itemMs: 0, thrown: 0, done: 0 };
  const worker = node.streams.work(stream, "workers", (item) => {
    if (member.failsOn(item)) throw new Error(`failure ${++member.thrown}`);
    member.done++;
    return member.itemMs > 0 ? cluster.sleep(member.itemMs) : undefined;
  });
  await cluster.within(5_000, worker.when.subscribed());
  return Object.assign(member, { worker });
}

/** Starts a producer and two members. Only the first member can read negative numbers. */
async function groupOf(cluster: Cluster) {
  const producer = (await cluster.node()).streams.produce(Count, { lag: { maxItems: 1_000 } });
  const [first, second] = [await memberOf(cluster), await memberOf(cluster, Positive)];
  const send = async (count: number, everyMs = 0): Promise<void> => {
    for (let item = 0; item < count; item++) {
      await producer.send(item);
      if (everyMs > 0) await cluster.sleep(everyMs);
    }
  };
  return { producer, first, second, send };
}

/** A group whose first member has just failed its fifth trial, so that the next is nearly 30 seconds away. */
async function withOpenCircuit(cluster: Cluster) {
  const group = await groupOf(cluster);
  group.first.failsOn = () => true;
  await group.send(32, 20);
  await group.send(170, 200);
  return group;
}

it(
  "a member that keeps failing gets only trials, even while the others are full",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { first, second, send, producer } = await withOpenCircuit(cluster);
      first.thrown = 0;
      second.itemMs = 400;
      await send(100);
      await cluster.within(45_000, producer.flush());
      expect(first.thrown).toBe(1);
    }),
);

it.each(["leaves", "cannot read the items", "is full and the producer closes"] as const)(
  "an open circuit is ignored if the other member %s",
  (situation) =>
    inCluster(async (cluster) => {
      const { first, second, producer } = await withOpenCircuit(cluster);
      first.failsOn = () => false;
      second.itemMs = 1_000;
      const item = situation === "cannot read the items" ? -1 : 1;
      for (let count = 0; count < 20; count++) await producer.send(item);
      if (situation === "leaves") void second.worker.close();
      if (situation === "is full and the producer closes") void producer.close();
      await cluster.until(() => first.done >= 15, 4_000);
    }),
);

it("an open circuit is ignored once the other member is reported as stuck", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const { first, second, send } = await withOpenCircuit(cluster);
    second.itemMs = 100_000;
    await send(20);
    await cluster.sleep(29_900);
    await cluster.until(() => first.thrown > 40, 8_000);
  }),
);

it("the repeated failures of one item neither open a circuit nor blame a process", () =>
  inCluster(async (cluster) => {
    const { first, producer, send } = await groupOf(cluster);
    first.failsOn = (item) => item < 0;
    await producer.send(-1);
    await cluster.sleep(40_000);
    expect(first.node.status.value.problems).toEqual([]);
    // With an open circuit, it would get only one of these items, as a trial.
    first.failsOn = () => true;
    first.thrown = 0;
    await send(20, 20);
    expect(first.thrown).toBeGreaterThan(6);
  }));

it("while all circuits are open, the success of one member closes them all", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const { first, second, producer, send } = await withOpenCircuit(cluster);
    second.failsOn = () => true;
    await send(20, 20);
    second.failsOn = () => false;
    await cluster.within(15_000, producer.flush());
    first.failsOn = () => false;
    await send(20, 20);
    expect(first.done).toBeGreaterThan(6);
  }),
);

it("failures that are reported together with successes do not open a circuit", () =>
  inCluster(async (cluster) => {
    const { first, second, send } = await groupOf(cluster);
    first.failsOn = (item) => item % 2 === 0;
    second.itemMs = 2_000;
    await send(600);
    await cluster.until(() => first.done >= 295, 900);
  }));

it(
  "an idle member with an open circuit does not make the producer overrun another group",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const { second, send, producer } = await withOpenCircuit(cluster);
      const audit = second.node.streams.work(Count, "audit", () => cluster.sleep(20_000));
      await cluster.within(5_000, audit.when.subscribed());
      await send(900);
      await cluster.sleep(1_000);
      second.itemMs = 20_000;
      await send(10);
      await cluster.sleep(2_000);
      for (let item = 0; item < 200; item++) {
        producer.trySend(item);
        await cluster.sleep(5);
      }
      expect(audit.totals.gaps).toBe(0);
    }),
);

it("a worker that keeps failing is reported by its own node until it closes", () =>
  inCluster(async (cluster) => {
    const { first } = await withOpenCircuit(cluster);
    expect(first.node.status.value.problems).toMatchObject([
      { name: "handler.failing", facts: { subject: "the consumer group workers of count" } },
    ]);
    await first.worker.close();
    expect(first.node.status.value.problems).toEqual([]);
  }));
