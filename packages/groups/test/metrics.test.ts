import type { Meter, Metric } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type CounterGroup, inCluster, type Node } from "./cluster.ts";

/** The numbers of a node, by the name of the metric. Those of counters by name and label. */
class Numbers implements Meter {
  readonly all = new Map<string, number>();

  counter({ name }: Metric, label = "") {
    const key = `${name} ${label}`;
    return { add: (by = 1) => void this.all.set(key, (this.all.get(key) ?? 0) + by) };
  }

  gauge(...[{ name }]: readonly [Metric, ...unknown[]]) {
    return { set: (value: number) => void this.all.set(name, value) };
  }

  histogram(...[{ name }]: readonly [Metric, ...unknown[]]) {
    return { observe: () => void this.all.set(name, (this.all.get(name) ?? 0) + 1) };
  }

  get group() {
    const names = ["offline", "failure_margin", "halted", "conflicts"];
    return names.map((name) => this.all.get(`mosaik_group_${name}`));
  }
}

test("metrics say how many members may fail, and when a group cannot write", () =>
  inCluster(async (cluster) => {
    const meters = [new Numbers(), new Numbers(), new Numbers()];
    const nodes: Node[] = [];
    const members: Promise<CounterGroup>[] = [];
    for (const meter of meters) {
      const node = await cluster.node({ meter });
      nodes.push(node);
      const storage = memoryStorage({ disk: new MemoryDisk() });
      members.push(cluster.join(node, { storage, founders: 3 }));
    }
    const [member] = await Promise.all(members);
    await cluster.until(() => meters.every(({ group }) => `${group}` === "0,1,0,0"), 20_000);
    await member?.execute("add", 1);
    expect(meters[0]?.all.get("mosaik_group_log_write_seconds")).toBeGreaterThan(0);
    cluster.kill(at(nodes, 2));
    await cluster.until(() => `${meters[0]?.group}` === "0,0,0,0", 20_000);
    cluster.kill(at(nodes, 1));
    await cluster.until(() => `${meters[0]?.group}` === "1,-1,0,0", 20_000);
    await member?.close();
    await cluster.until(() => meters[0]?.group[0] === 0);
  }));

test("metrics say that a disk failed and a member stopped", () =>
  inCluster(async (cluster) => {
    const meter = new Numbers();
    let isBroken = false;
    const disk = new MemoryDisk({ onCall: () => (isBroken ? "failed" : "done") });
    const node = await cluster.node({ meter });
    const member = await cluster.join(node, { storage: memoryStorage({ disk }) });
    await cluster.within(10_000, member.when.online());
    isBroken = true;
    await expect(member.execute("add", 1)).rejects.toThrow();
    expect(meter.group.slice(0, 3)).toEqual([1, 0, 1]);
    expect(meter.all.get("mosaik_group_storage_errors_total io")).toBe(1);
  }));
