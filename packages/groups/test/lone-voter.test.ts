import { describe, expect, it } from "vitest";
import { groupTimings } from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, type CounterGroup, inCluster, type Node } from "./cluster.ts";

/** Far less than any timer of a group with the default timings. */
const atOnceMs = 50;

const votersOf = ({ status }: CounterGroup): number =>
  status.value.members.filter(({ voting }) => voting).length;

/** A process that can be restarted with the same key and, if it has one, the same disk. */
async function processOf(cluster: Cluster, kind: "disk" | "memory", founder?: Node) {
  const node = await cluster.node();
  const disk = kind === "disk" ? new MemoryDisk() : undefined;
  const join = (on: Node): Promise<CounterGroup> =>
    cluster.join(on, {
      founders: [(founder ?? node).peer],
      storage: disk ? memoryStorage({ disk }) : memoryStorage(),
      timings: groupTimings,
      tuning: { minVoters: 1 },
    });
  const process = {
    node,
    group: await join(node),
    async startAgain(seededWith: "all" | "none" = "all"): Promise<void> {
      process.node = await cluster.node({ secretKey: cluster.keyOf(node), seededWith });
      process.group = await join(process.node);
    },
  };
  return process;
}

describe.each(["disk", "memory"] as const)("the only named founder (%s)", (kind) => {
  it("bootstraps the group at once, and is online at once after a restart", () =>
    inCluster(async (cluster) => {
      const lone = await processOf(cluster, kind);
      expect(await cluster.within(atOnceMs, lone.group.execute("add", 1))).toBe(1);
      await lone.node.close();
      await lone.startAgain("none");
      const total = await cluster.within(atOnceMs, lone.group.execute("add", 1));
      expect(total).toBe(kind === "disk" ? 2 : 1);
    }));

  it("keeps working when a second member joins and is killed", () =>
    inCluster(async (cluster) => {
      const first = await processOf(cluster, kind);
      const second = await processOf(cluster, kind, first.node);
      await cluster.within(5_000, second.group.when.settled());
      await cluster.sleep(5_000);
      cluster.kill(second.node);
      expect(await cluster.within(atOnceMs, first.group.execute("add", 1))).toBe(1);
    }));

  it("loses nothing and does not wait when it restarts beside a spare", () =>
    inCluster(async (cluster) => {
      const first = await processOf(cluster, kind);
      const second = await processOf(cluster, kind, first.node);
      await cluster.within(5_000, second.group.execute("add", 1));
      await cluster.sleep(5_000);
      await cluster.within(1_000, first.node.close());
      await first.startAgain();
      expect(await cluster.within(2_000, first.group.execute("add", 1))).toBe(2);
      expect(await second.group.execute("add", 1)).toBe(3);
    }));

  it("grows to three voters, and then each member can be restarted in turn", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const first = await processOf(cluster, kind);
      const all = [first];
      while (all.length < 3) all.push(await processOf(cluster, kind, first.node));
      const isWhole = (): boolean =>
        all.every(({ group }) => group.status.value.settled && votersOf(group) === 3);
      await cluster.until(isWhole, 10_000);
      const { instance } = first.group.status.value;
      for (const [index, process] of all.entries()) {
        await process.node.close();
        expect(await at(all, (index + 1) % 3).group.execute("add", 1)).toBe(index + 1);
        await process.startAgain();
        await cluster.until(isWhole, 30_000);
      }
      cluster.kill(first.node);
      expect(await at(all, 1).group.execute("add", 1)).toBe(4);
      expect(at(all, 1).group.status.value.instance).toBe(instance);
    }),
  );
});

it("a founder that is given by a number still looks for an existing group first", () =>
  inCluster(async (cluster) => {
    const group = await cluster.join(await cluster.node(), { timings: groupTimings });
    await cluster.sleep(groupTimings.bootstrapDelayMs - 1);
    expect(group.status.value.instance).toBe("");
  }));

it(
  "a lone voter gives its spares a vote although it commits faster than they can confirm",
  { tags: "slow" },
  () =>
    inCluster(
      async (cluster) => {
        const first = await processOf(cluster, "disk");
        let isBusy = true;
        const load = (async () => {
          for (; isBusy; await cluster.sleep(30)) await first.group.execute("add", 1);
        })();
        for (let count = 0; count < 2; count++) await processOf(cluster, "disk", first.node);
        await cluster.until(() => votersOf(first.group) === 3, 10_000);
        isBusy = false;
        await load;
      },
      { latencyMs: [40, 40] },
    ),
);
