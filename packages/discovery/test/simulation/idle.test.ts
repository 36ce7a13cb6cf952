import { expect, test, vi } from "vitest";
import { GossipProtocol } from "../../src/wire.ts";
import { Cluster } from "../cluster.ts";

test("an idle network keeps its broadcast tree, and sends fewer lists of ids than entries", {
  tags: "slow",
}, async () => {
  const cluster = new Cluster({ seed: 1, latencyMs: [1, 2] });
  await cluster.startAll(Array.from({ length: 13 }, (_, index) => `n${index}`));
  await cluster.world.run(30_000);
  using encode = vi.spyOn(GossipProtocol.message, "encode");
  await cluster.world.run(30_000);
  const count = (kind: string) => encode.mock.calls.filter(([sent]) => sent.kind === kind).length;
  expect(count("graft") + count("prune")).toBe(0);
  expect(count("have")).toBeLessThan(count("entry"));
  await cluster.close();
});

test("both ends of an idle connection follow each other's clock", async () => {
  const cluster = new Cluster({ seed: 1, latencyMs: [20, 20] });
  const [a, b] = [await cluster.start("a"), await cluster.start("b")];
  await cluster.world.run(10_000);
  a.clock.step(2_000);
  b.clock.step(5_000);
  await cluster.world.run(3_300);
  expect(a.network.connections.value.get(b.peer)?.clockAheadMs).toBeCloseTo(3_000, -1);
  expect(b.network.connections.value.get(a.peer)?.clockAheadMs).toBeCloseTo(-3_000, -1);
  await cluster.close();
});
