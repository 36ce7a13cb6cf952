/** @module-tag slow */

import { describe, expect, inject, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { defineQueue } from "../../src/work/jobs/index.ts";
import { type Cluster, inCluster, leaderOf } from "../cluster.ts";

const Texts = defineMap("texts", { schema: z.string() });
const Tasks = defineQueue("tasks", { schema: z.number() });
const keys = ["a", "b", "c", "d"];
const large = "x".repeat(500_000);

/** A client at 1 Mbit/s, and the same map at a data node. */
async function slowClient(cluster: Cluster) {
  const servers = await cluster.dataNodes();
  const node = await cluster.client();
  const [near, far] = [await leaderOf(servers).open(Texts), await node.open(Texts)];
  await far.get("a");
  cluster.memory.change({
    bytesPerSecond: (...ends) => (ends.includes(node.peer) ? 125_000 : Number.POSITIVE_INFINITY),
  });
  return { servers, node, near, far };
}

describe("a client at 1 Mbit/s", () => {
  test("keeps its job while it writes 2 MB and reads them in one answer, and sends nothing twice", () =>
    inCluster(async (cluster) => {
      const { node, far } = await slowClient(cluster);
      const queue = await node.open(Tasks);
      queue.work(async (_value, { attempt, signal }) => {
        await Promise.all(keys.map((key) => far.set(key, large)));
        await far.getMany(keys);
        return { attempt, isAborted: signal.aborted };
      });
      const result = await cluster.within(34_000, queue.waitFor(await queue.add(1)));
      expect(result).toEqual({ attempt: 1, isAborted: false });
    }));

  test("leaves a data node that stops in the middle of a large answer", () =>
    inCluster(async (cluster) => {
      const { servers, near, far } = await slowClient(cluster);
      await near.set("a", large);
      const reading = far.get("a");
      await cluster.sleep(1_000);
      const leader = leaderOf(servers);
      cluster.pause(leader);
      expect(await cluster.within(8_000, reading)).toHaveLength(large.length);
      cluster.resume(leader);
    }));

  test("has told its watches of its writes when they resolve, although the link is full", () =>
    inCluster(async (cluster) => {
      const { node, far } = await slowClient(cluster);
      let seen = 0;
      for (const prefix of ["", "a"]) {
        void (async () => {
          for await (const { kind } of far.watch({ prefix })) if (kind === "changed") seen++;
        })().catch(() => {}); // it ends with the node
      }
      await far.get("a");
      await far.set("a", large.slice(0, 100_000));
      await cluster.sleep(1);
      expect(seen).toBe(2);
      await node.close();
    }));

  test.each([1, 2, 3].slice(0, inject("casesMax")))(
    "keeps its lock through any mix of large calls and changes (seed %i)",
    (seed) =>
      inCluster(
        async (cluster) => {
          const { node, near, far } = await slowClient(cluster);
          const random = cluster.world.random("calls");
          const model = new Map<string, number>();
          const lock = await node.lock("report", { leaseMs: 4_000 });
          using _watch = far.watch();
          for (let round = 0; round < 2; round++) {
            const writes = keys.map((key) => {
              const text = large.slice(random.next() * large.length);
              model.set(key, text.length);
              return (random.next() < 0.5 ? near : far).set(key, text);
            });
            await Promise.all(writes);
            const found = new Map<string, number>();
            for await (const [key, text] of far.entries()) found.set(key, text.length);
            expect(found).toEqual(model);
            expect(lock.signal.reason).toBeUndefined();
          }
        },
        { seed, latencyMs: [10, 40] },
      ),
  );
});
