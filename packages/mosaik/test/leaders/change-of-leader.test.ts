// Programs on three nodes, and what becomes of their work when the leader changes.
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { createGroupKey, defineMachine, defineQueue, silentLogger } from "../../src/index.ts";
import { createTestCluster } from "../../src/testing.ts";

const Invoices = defineQueue("invoices", { schema: z.number(), result: z.string() });
const Ledger = defineMachine("ledger", {
  initial: () => ({ entries: [] as number[] }),
  apply: { add: ({ entries }, entry: number) => void entries.push(entry) },
  query: { entries: ({ entries }) => entries },
});

async function start() {
  const cluster = await createTestCluster({ dataNodes: 1, latencyMs: [1, 2], log: silentLogger });
  const key = createGroupKey();
  const addMember = async () => {
    const node = await cluster.addNode({ hasDisk: true });
    const ledger = await node.groups.join(Ledger, { key, founders: 3 });
    return { node, ledger, invoices: await node.open(Invoices) };
  };
  const members = [await addMember(), await addMember(), await addMember()];
  await cluster.advanceUntil(Promise.all(members.map(({ ledger }) => ledger.when.settled())));
  const leader = () =>
    members.find(({ ledger }) => ledger.status.value.isLeader) ?? expect.unreachable();
  const entries = async () => (await leader().ledger.query("entries")).value;
  return { cluster, members, leader, entries, [Symbol.asyncDispose]: () => cluster.close() };
}

describe.each(["node.lead", "group.lead"])("a function of %s", (how) => {
  test("that only starts a worker runs on one node, and fails over", async () => {
    await using started = await start();
    const { cluster, members } = started;
    const starts: typeof members = [];
    for (const member of members) {
      const { node, ledger, invoices } = member;
      const run = () => {
        starts.push(member);
        invoices.work(() => node.peer);
      };
      void (how === "node.lead" ? node.lead("payer", run) : ledger.lead(run));
    }
    const payerOf = async ({ invoices }: (typeof members)[number]) =>
      invoices.waitFor(await invoices.add(1));
    await cluster.advance(5_000);
    expect(starts).toHaveLength(1);
    const first = starts[0] ?? expect.unreachable();
    expect(await payerOf(first)).toBe(first.node.peer);

    cluster.crash(first.node);
    await cluster.advanceUntil(() => starts.length === 2, { withinMs: 11_000 });
    const second = starts[1] ?? expect.unreachable();
    expect(await payerOf(second)).toBe(second.node.peer);
  });
});

test("a second loop of a former leader does not overwrite its successor", {
  tags: "slow",
}, async () => {
  await using started = await start();
  const { cluster, members, leader, entries } = started;
  for (const { node, ledger } of members) {
    void ledger.lead(({ signal, token }) => {
      const poll = async () => {
        while (!signal.aborted) {
          await node.sleep(4_000); // the request
          await node.sleep(1_000); // its body
          await ledger.execute("add", token);
        }
      };
      // The first task rejects at the abort, and so ends the function before the second.
      return Promise.all([node.sleep(3_600_000, signal), poll()]);
    });
  }
  await cluster.advance(7_000);
  const frozen = leader().node;
  cluster.pause(frozen);
  await cluster.advance(20_000);
  cluster.resume(frozen);
  await cluster.advance(10_000);
  const tokens = await entries();
  expect(new Set(tokens).size).toBe(2);
  expect(tokens).toEqual(tokens.toSorted((one, other) => one - other));
});

test.each([
  { change: "is moved", jobMs: 8_000 },
  { change: "is cut off", jobMs: 3_000 },
])(
  "a job pays once although its leader $change meanwhile",
  { tags: "slow" },
  async ({ change, jobMs }) => {
    await using started = await start();
    const { cluster, members, leader, entries } = started;
    let payments = 0;
    for (const { node, ledger, invoices } of members) {
      const pay = async (invoice: number) => {
        payments++;
        await node.sleep(jobMs);
        await ledger.execute("add", invoice);
        return "paid";
      };
      void ledger.lead(() => invoices.work(pay));
    }
    const { node, ledger, invoices } = leader();
    const { term } = ledger.status.value;
    await invoices.add(7);
    await cluster.advanceUntil(() => payments === 1);
    if (change === "is moved") await cluster.advanceUntil(ledger.transferLeadership());
    else {
      cluster.partition([node]);
      await cluster.advance(3_000);
      cluster.heal();
    }
    await cluster.advance(30_000);
    expect(ledger.status.value.term).toBeGreaterThan(term);
    expect({ payments, receipts: await entries() }).toEqual({ payments: 1, receipts: [7] });
  },
);

test("a task that sleeps for an hour on all members does not keep another from finishing", {
  tags: "slow",
}, async () => {
  await using started = await start();
  const { cluster, members, leader } = started;
  cluster.throttle({ bytesPerSecond: 1e9 }); // so that the test kit skips no idle time
  let reports = 0;
  for (const { node, ledger } of members) {
    void ledger.lead(() => node.sleep(3_600_000));
    void ledger.lead(async ({ signal }) => {
      for (;;) await node.sleep(20_000, signal).then(() => reports++);
    });
  }
  for (const _ of members) {
    await cluster.advance(1_000);
    await cluster.advanceUntil(leader().ledger.transferLeadership());
  }
  await cluster.advance(20_000);
  const { term } = leader().ledger.status.value;
  await cluster.advance(60_000);
  expect([leader().ledger.status.value.term, reports]).toEqual([term, 3]);
});
