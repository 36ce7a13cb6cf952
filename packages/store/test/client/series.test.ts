import { describe, expect, test } from "vitest";
import { z } from "zod";
import { defineList, defineMap } from "../../src/index.ts";
import { moveData } from "../../src/server/mover/mover.ts";
import { type Client, type Cluster, inCluster, leaderOf, type Server } from "../cluster.ts";

const Lines = defineList("lines", { schema: z.string() });
const Notes = defineMap("notes", { schema: z.number() });
const distant = { latencyMs: [20, 20] } as const;

/** Each of these values fills a part. */
function partsOf(count: number, length = 140_000): string[] {
  return Array.from({ length: count }, (_, at) => `${at}`.padEnd(length));
}

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at);
}

async function stored(node: Client | Server): Promise<number[]> {
  const found: number[] = [];
  for await (const line of (await node.open(Lines)).values()) found.push(Number(line));
  return found;
}

/** A client whose window has grown, so that it sends several parts at once. */
async function warmClient(cluster: Cluster) {
  const node = await cluster.client();
  const lines = await node.open(Lines);
  await lines.pushMany(partsOf(12));
  await lines.clear();
  return { node, lines };
}

describe("a series to distant data nodes", () => {
  test(
    "takes far fewer round trips than it has parts, and a later write follows it",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const servers = await cluster.dataNodes(1);
        const { lines } = await warmClient(cluster);
        await cluster.within(6 * 40, Promise.all([lines.pushMany(partsOf(24)), lines.push("24")]));
        expect(await stored(leaderOf(servers))).toEqual(upTo(25));
      }, distant),
  );

  test(
    "applies no part after one that a full space has refused, and says what it has written",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const server = await cluster.dataNode({ founders: 1, quotaBytes: 4_000_000 });
        const { lines } = await warmClient(cluster);
        // Every other part is small, and would still fit.
        const values = partsOf(24, 400_000).map((one, at) => (at % 2 === 0 ? one : one.trim()));
        const pushing = lines.pushMany(values).catch((error: unknown) => error);
        await lines.push("-1");
        const found = await stored(server);
        const written = found.length - 1;
        expect(await pushing).toMatchObject({ code: "QUOTA_EXCEEDED", data: { written } });
        expect(found).toEqual([...upTo(written), -1]);
      }, distant),
  );

  test("leaves a beginning when it is aborted", () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes(1);
      const { lines } = await warmClient(cluster);
      const abort = new AbortController();
      const pushing = lines.pushMany(partsOf(60), { signal: abort.signal });
      await cluster.sleep(10);
      abort.abort();
      await expect(pushing).rejects.toBe(abort.signal.reason);
      await lines.push("-1");
      const found = await stored(leaderOf(servers));
      expect(found).toEqual([...upTo(found.length - 1), -1]);
      expect(found.length).toBeGreaterThan(3);
      expect(found.length).toBeLessThan(30);
    }, distant));

  test("applies each part once if the leader dies with the answers", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes();
      const { node, lines } = await warmClient(cluster);
      const leader = leaderOf(servers);
      using _deaf = cluster.memory.partitionOneWay([leader.peer], [node.peer]);
      const pushing = lines.pushMany(partsOf(12));
      await cluster.sleep(120);
      cluster.kill(leader);
      await pushing;
      expect(await stored(node)).toEqual(upTo(12));
    }, distant),
  );

  test(
    "reports only confirmed parts as written when its outcome is unknown",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const server = leaderOf(await cluster.dataNodes(1));
        const { node, lines } = await warmClient(cluster);
        const pushing = lines.pushMany(partsOf(60)).catch((error: unknown) => error);
        await cluster.sleep(50);
        using _deaf = cluster.memory.partitionOneWay([server.peer], [node.peer]);
        const error = await pushing;
        const found = await stored(server);
        const written = expect.toSatisfy((count: number) => count > 0 && count < found.length - 1);
        expect(error).toMatchObject({ code: "UNKNOWN_OUTCOME", data: { written } });
        expect(found).toEqual(upTo(found.length));
      }, distant),
  );

  test("follows its collection into another space", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const source = await cluster.dataNode({ founders: 1 });
      const target = await cluster.dataNode({ founders: 1, space: "other" });
      await cluster.until(() => source.data.client.spaces().served.includes("other"), 60_000);
      const { lines } = await warmClient(cluster);
      let pushing: Promise<void> | undefined;
      await moveData(
        source.data.client,
        { collections: ["lines"], to: "other" },
        {
          onProgress: ({ step }) => {
            if (step === "copying") pushing ??= lines.pushMany(partsOf(20));
          },
        },
      );
      await pushing;
      expect(await stored(target)).toEqual(upTo(20));
    }, distant),
  );

  test(
    "is refused as a whole if the callback of a transaction waits for it",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        await cluster.dataNodes(1);
        const { node, lines } = await warmClient(cluster);
        const running = node.transaction(async () => {
          await lines.pushMany(partsOf(3));
        });
        await expect(running).rejects.toThrow("the callback of a transaction waits for a write");
        expect(await stored(node)).toEqual([]);
      }, distant),
  );
});

test.each([
  { what: "no request times out", leaseMs: undefined },
  { what: "no lock is lost", leaseMs: 10_000 },
  { what: "no lock with a short lease is lost", leaseMs: 5_000 },
])("when a full link falls from 100 to 1 Mbit/s, $what", { tags: "slow" }, ({ leaseMs }) =>
  inCluster(
    async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const [lines, notes] = [await node.open(Lines), await node.open(Notes)];
      cluster.memory.change({ bytesPerSecond: 12_500_000 });
      await using lock = leaseMs ? await node.lock("held", { leaseMs }) : undefined;
      await lines.pushMany(partsOf(60));
      let isOver = false;
      const pushing = lines.pushMany(partsOf(60)).finally(() => {
        isOver = true;
      });
      await cluster.sleep(200);
      cluster.memory.change({ bytesPerSecond: 125_000 });
      while (!isOver) await notes.get("a");
      await pushing;
      expect([await lines.size(), lock?.signal.aborted ?? false]).toEqual([120, false]);
    },
    { latencyMs: [75, 75] },
  ),
);
