import { discovery } from "@mosaik/discovery";
import { expect, it } from "vitest";
import type { SimulatedNode } from "../../discovery/test/simulated-network.ts";
import {
  elections,
  type GroupTimings,
  groups,
  groupTimings,
  type Leadership,
  lanTimings,
  schedules,
} from "../src/index.ts";
import { at, Cluster, logInto } from "./cluster.ts";

const services = () => ({
  discovery: discovery(),
  groups: groups(),
  elect: elections(),
  schedule: schedules(),
});
type Node = SimulatedNode<ReturnType<typeof services>>;
const options = { founders: 3, timings: lanTimings };

/** A run of the elected function. */
interface Run extends Leadership {
  readonly node: Node;
}

/** Runs a test with nodes of which each takes part in an election. */
function withNodes(
  count: number,
  test: (cluster: Cluster, nodes: Node[], start: () => Promise<Node>) => Promise<void>,
): Promise<void> {
  const cluster = new Cluster({ latencyMs: [1, 3] });
  const start = () => cluster.start(services(), { seededWith: "all" });
  return cluster.run(async () => {
    const nodes: Node[] = [];
    for (let number = 0; number < count; number++) nodes.push(await start());
    await test(cluster, nodes, start);
  });
}

/** Takes part with a function that runs until its signal aborts. */
function elect(node: Node, runs: Run[]): Promise<void> {
  const run = (leadership: Leadership): Promise<void> => {
    runs.push({ ...leadership, node });
    return new Promise((_, reject) => {
      leadership.signal.addEventListener("abort", () => reject(leadership.signal.reason));
    });
  };
  return node.elect("nightly", run, options);
}

it("an elected function runs on one node, and elsewhere with a higher token when that is lost", () =>
  withNodes(3, async (cluster, nodes, start) => {
    const runs: Run[] = [];
    for (const node of nodes) void elect(node, runs);
    await cluster.until(() => runs.length === 1, 20_000);
    await cluster.sleep(3_000);
    expect(runs.length).toBe(1);
    const first = at(runs, 0);
    cluster.memory.partition([first.node.peer]);
    await cluster.until(() => runs.length === 2, 10_000);
    await cluster.until(() => first.signal.aborted);
    expect(at(runs, 1).token).toBeGreaterThan(first.token);
    cluster.memory.heal();
    await cluster.sleep(5_000);
    expect(runs.length).toBe(2);

    for (const node of nodes) cluster.kill(node);
    for (let number = 0; number < 3; number++) void elect(await start(), runs);
    await cluster.until(() => runs.length === 3, 20_000);
    expect(at(runs, 2).token).toBeGreaterThan(at(runs, 1).token);
  }));

it("an elected function that throws starts elsewhere, and one that returns makes way for the next node", () =>
  withNodes(3, async (cluster, nodes) => {
    const runs: Node[] = [];
    const results = nodes.map((node) =>
      node.elect(
        "nightly",
        async () => {
          runs.push(node);
          if (runs.length === 1) throw new Error("meant");
          return runs.length;
        },
        { timings: lanTimings },
      ),
    );
    await expect(at(nodes, 0).elect("nightly", () => {})).rejects.toThrow(RangeError);
    const ended = await cluster.within(60_000, Promise.all(results));
    expect(ended.sort()).toEqual([2, 3, 4]);
    expect(runs[1]).not.toBe(runs[0]);
  }));

it("with the default of one founder, the last node leads when the others died one after the other", () =>
  withNodes(3, async (cluster, nodes) => {
    const runs: Leadership[] = [];
    for (const node of nodes) {
      const run = (leadership: Leadership): Promise<never> => {
        runs.push(leadership);
        if (runs.length < 3) void cluster.sleep(2_000).then(() => cluster.kill(node));
        return new Promise(() => {});
      };
      void node.elect("nightly", run, { timings: lanTimings });
    }
    await cluster.until(() => runs.length === 3, 60_000);
    const tokens = runs.map(({ token }) => token);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  }));

it("with the default of one founder, a node begins the election again after the time that its group needs, not its own", () => {
  const cluster = new Cluster({ latencyMs: [1, 3] });
  return cluster.run(async () => {
    const lines: string[] = [];
    const hasBegunAgain = () => lines.some((line) => line.includes("begin it again"));
    const runs: Node[] = [];
    const elect = async (timings: GroupTimings): Promise<Node> => {
      const node = await cluster.start(services(), { seededWith: "all", log: logInto(lines) });
      const run = () => {
        runs.push(node);
        return new Promise<never>(() => {});
      };
      void node.elect("nightly", run, { timings });
      return node;
    };
    await elect(groupTimings);
    await cluster.until(() => runs.length === 1, 20_000);
    await elect(groupTimings);
    const hasty = await elect(lanTimings);
    await cluster.sleep(20_000);
    cluster.memory.partition([hasty.peer]);
    await cluster.sleep(12_000);
    expect(hasBegunAgain()).toBe(false);
    await cluster.until(hasBegunAgain, 20_000);
  });
});

it("with the default of one founder, separated nodes both lead, and one of them once they meet again", () =>
  withNodes(3, async (cluster, nodes) => {
    const leading = new Map<Node, Leadership>();
    for (const node of nodes) {
      const run = (leadership: Leadership): Promise<never> => {
        leading.set(node, leadership);
        return new Promise((_, reject) => {
          leadership.signal.addEventListener("abort", () => {
            leading.delete(node);
            reject(leadership.signal.reason);
          });
        });
      };
      void node.elect("nightly", run, { timings: lanTimings });
    }
    await cluster.until(() => leading.size === 1, 20_000);
    await cluster.sleep(5_000);
    const [[former]] = [...leading] as [[Node, Leadership]];
    cluster.memory.partition([former.peer]);
    await cluster.until(() => leading.size === 2, 120_000);
    cluster.memory.heal();
    await cluster.until(() => leading.size === 1, 30_000);
    await cluster.sleep(20_000);
    expect(leading.size).toBe(1);
  }));

it("an elected function that ignores its signal keeps neither other nodes from leading nor its own from closing", () =>
  withNodes(3, async (cluster, nodes) => {
    const runs: Node[] = [];
    for (const node of nodes) {
      const run = (): Promise<never> => {
        runs.push(node);
        return new Promise(() => {});
      };
      void node.elect("nightly", run, options);
    }
    for (let count = 1; count <= 3; count++) {
      await cluster.until(() => runs.length === count, 30_000);
      await cluster.sleep(5_000);
      const partition = cluster.memory.partition([at(runs, count - 1).peer]);
      await cluster.sleep(5_000);
      partition[Symbol.dispose]();
    }
    expect(new Set(runs).size).toBe(3);
  }));

it("an elected function that fails rarely starts again after a second, however often it has", () =>
  withNodes(1, async (cluster, nodes) => {
    let runs = 0;
    const workMs = 61_000;
    const fail = async (): Promise<never> => {
      runs++;
      await cluster.sleep(workMs);
      throw new Error("meant");
    };
    void at(nodes, 0).elect("hourly", fail, { timings: lanTimings });
    await cluster.until(() => runs === 8, 7 * (workMs + 3_000));
  }));

it("a schedule runs once at each time, and again elsewhere if its node is lost meanwhile", () =>
  withNodes(3, async (cluster, nodes) => {
    const runs: { readonly at: number; readonly node: Node }[] = [];
    const startMs = Date.UTC(2026, 0, 1);
    for (const node of nodes)
      void node.schedule(
        "cleanup",
        "*/30 * * * * *",
        ({ at: time }) => {
          runs.push({ at: (time.getTime() - startMs) / 1_000, node });
          return runs.length === 2 ? new Promise(() => {}) : undefined;
        },
        options,
      );
    await cluster.until(() => runs.length === 2, 70_000);
    cluster.kill(at(runs, 1).node);
    await cluster.sleep(40_000);
    expect(runs.map((run) => run.at)).toEqual([30, 60, 60, 90]);
    await expect(at(nodes, 0).schedule("other", "61 * * * *", () => {})).rejects.toThrow(
      RangeError,
    );
  }));
