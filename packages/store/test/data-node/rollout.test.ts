import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { RecoverAction } from "@mosaik/groups/internal";
import { createLogger } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import { describe, expect, test } from "vitest";
import { modelEngine } from "../../src/engine/disk/memory/index.ts";
import { type DataNodeWiring, wiredDataNode } from "../../src/internal.ts";
import { type Cluster, inCluster, type Server } from "../cluster.ts";

const space = ["default", "events"];
const options = { space, replaceAfterMs: 20_000 };

const isReady = ({ dataNode }: Server) => dataNode.unreadySpace === undefined;
const heldBy = ({ dataNode }: Server) => [...dataNode.spaces.keys()];

/** Starts three data nodes, and waits until they are ready. The first has further options, and its warnings are kept. */
async function startThree(cluster: Cluster, ofFirst: Partial<DataNodeWiring> = {}) {
  const warnings: string[] = [];
  const log = createLogger((level, _name, text, { error }) => {
    if (level === "warn") warnings.push(`${text} ${error}`);
  });
  const first = await cluster.dataNode({ ...options, ...ofFirst }, { log });
  const others = [await cluster.dataNode(options), await cluster.dataNode(options)] as const;
  const isUp = (node: Server) => isReady(node) && node.dataNode.settled;
  await cluster.until(() => [first, ...others].every(isUp), 30_000);
  return { first, others, warnings };
}

async function addReady(cluster: Cluster): Promise<Server> {
  const node = await cluster.dataNode(options);
  await cluster.until(() => isReady(node), 60_000);
  return node;
}

describe("a data node that has never been ready", () => {
  test("waits for the replacement of a holder that is still closing", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { first } = await startThree(cluster);
      first.beforeClose(() => cluster.sleep(8_000));
      const closing = first.close();
      expect(heldBy(await addReady(cluster))).toEqual(space);
      await closing;
    }),
  );

  test(
    "goes on waiting after a restart, unlike a data node that has been ready",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { first, others } = await startThree(cluster);
        const proven = await addReady(cluster);
        cluster.kill(first);
        const fresh = await cluster.dataNode(options);
        await cluster.sleep(5_000);
        await Promise.all([proven.close(), fresh.close()]);
        const nodes = [...others, await cluster.restart(proven), await cluster.restart(fresh)];
        await cluster.sleep(10_000);
        expect(nodes.map(isReady)).toEqual([true, true, true, false]);
        expect(nodes.map(({ dataNode }) => dataNode.awaitsHolders)).toEqual([
          false,
          false,
          false,
          true,
        ]);
        await cluster.until(() => nodes.every(isReady), 60_000);
      }),
  );

  test("does not wait for the planner's next round if it is alone", () =>
    inCluster(async (cluster) => {
      const { dataNode } = await cluster.dataNode({ founders: 1 });
      await dataNode.group.when.online();
      await cluster.within(100, Promise.resolve(dataNode.when.ready()));
    }));

  test("becomes ready after a restart of all machines", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { first, others } = await startThree(cluster);
      const before = [first, ...others, await cluster.dataNode(options)];
      for (const node of before) cluster.kill(node);
      const nodes: Server[] = [];
      for (const node of before) nodes.push(await cluster.restart(node));
      await cluster.until(() => nodes.every(isReady), 30_000);
    }),
  );

  test("becomes ready once a lost majority has been recovered", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const survivor = await cluster.start({
        discovery: discovery(),
        diagnostics: diagnostics(),
        groups: groups(),
        dataNode: wiredDataNode({
          founders: 3,
          engine: modelEngine,
          storage: cluster.newStorage(),
        }),
      });
      const lost = [await cluster.dataNode(), await cluster.dataNode()];
      await survivor.dataNode.when.ready();
      for (const node of lost) cluster.kill(node);
      const early = await cluster.dataNode();
      await cluster.sleep(10_000);
      expect(isReady(early)).toBe(false);
      await using inspection = await survivor.diagnostics.inspect(survivor.peer);
      await inspection.act(RecoverAction, { group: survivor.dataNode.group.id });
      await cluster.until(() => isReady(early), 30_000);
      const late = await cluster.dataNode();
      await cluster.until(() => isReady(late), 30_000);
    }),
  );

  test.each([2, 4])(
    "does not wait for machines that are yet to start, with %i replicas",
    (replicas) =>
      inCluster(async (cluster) => {
        for (let count = 0; count < replicas; count++) {
          const node = await cluster.dataNode({ founders: 1, replicas });
          await cluster.until(() => isReady(node), 15_000);
        }
      }),
  );
});

describe("`leaveOnClose`", () => {
  test("moves the replicas away, and a restart ends the drain", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { first, warnings } = await startThree(cluster, { leaveOnClose: true });
      const successor = await addReady(cluster);
      await first.close();
      expect([heldBy(first), heldBy(successor), warnings]).toEqual([[], space, []]);
      const again = await cluster.restart(first, {}, { leaveOnClose: false });
      await cluster.within(30_000, successor.dataNode.leave());
      expect(heldBy(again)).toEqual(space);
    }),
  );

  test.each([
    ["refused", 25_000, "needs another data node"],
    ["overdue", 1_000, "has not finished within 800 ms"],
  ])("logs why a drain is %s, and closes with its data", { tags: "slow" }, (_, timeoutMs, reason) =>
    inCluster(async (cluster) => {
      const { first, warnings } = await startThree(cluster, { leaveOnClose: true });
      await cluster.within(timeoutMs, first.close({ timeoutMs }));
      expect(warnings).toEqual([expect.stringContaining(reason)]);
      expect(heldBy(await cluster.restart(first, {}, { leaveOnClose: false }))).toEqual(space);
    }),
  );

  test("copies nothing to a machine that is closing too", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { first, warnings } = await startThree(cluster, { leaveOnClose: true });
      const other = await addReady(cluster);
      other.beforeClose(() => cluster.sleep(8_000));
      await Promise.all([other.close(), first.close()]);
      expect(warnings).toEqual([expect.stringContaining("needs another data node")]);
    }),
  );
});
