import { silentLogger } from "mosaik";
import { createTestCluster, type TestCluster } from "mosaik/testing";
import { expect, it } from "vitest";

const names = Array.from({ length: 12 }, (_, number) => `feed-${number}`);

/** Adds a node that stands for all names. Its functions throw while it is broken. */
async function addCandidate(cluster: TestCluster) {
  const state = { leads: new Set<string>(), isBroken: false };
  await cluster.addNode({
    setup(node) {
      for (const name of names) {
        const lead = async ({ signal }: { signal: AbortSignal }) => {
          if (state.isBroken) throw new Error("the feed is unreachable");
          state.leads.add(name);
          await new Promise((ended) => signal.addEventListener("abort", ended));
          state.leads.delete(name);
        };
        void node.lead(name, lead, { spread: true });
      }
    },
  });
  return state;
}

it("counts skipped time towards the 20 seconds after which a candidate gets its share", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const first = await addCandidate(cluster);
  await cluster.advance(5_000);
  const second = await addCandidate(cluster);

  await cluster.advance(19_000);
  expect(second.leads.size).toBe(0);

  await cluster.advance(7_000);
  const shares = [first.leads.size, second.leads.size];
  expect(Math.min(...shares)).toBeGreaterThan(0);
  expect(first.leads.size + second.leads.size).toBe(names.length);

  await cluster.advance(3_600_000);
  expect([first.leads.size, second.leads.size]).toEqual(shares);
});

it("counts skipped time towards the wait of a candidate whose function has thrown", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  await addCandidate(cluster);
  await cluster.advance(5_000);
  const second = await addCandidate(cluster);
  second.isBroken = true;
  await cluster.advance(1_200_000);
  expect(second.leads.size).toBe(0);

  second.isBroken = false;
  await cluster.advance(3_600_000);
  expect(second.leads.size).toBeGreaterThan(0);
});
