import { stderrLog } from "@mosaik/cli/internal";
import { createGroupKey, createNode, type Node } from "mosaik";
import { Summaries } from "../app/definitions.ts";
import type { Role } from "../app/roles.ts";
import type { Tally } from "../app/tally.ts";
import { bundleNodeProcess } from "./node-bundle.ts";
import { type RunningMember, Supervisor, type SupervisorInit } from "./supervisor.ts";

/** A running cluster: its processes, and the node of this process, which is tagged `dashboard`. */
export interface Cluster {
  readonly supervisor: Supervisor;
  readonly node: Node;
  /** The newest summary that the dashboard has received, and the peer id of the aggregator that sent it. */
  readonly summary: { readonly tally: Tally; readonly from: string } | undefined;
  /** Resolves once every process is up, and rejects if one fails to start. */
  readonly started: Promise<readonly RunningMember[]>;
  /** Stops all nodes and ends their processes. It is safe to call this more than once. */
  close(): Promise<void>;
}

/** Settings of a cluster. */
export interface ClusterInit extends Omit<SupervisorInit, "program" | "key"> {
  /** How many processes of each role start beside the seed. */
  readonly counts: Readonly<Partial<Record<Role, number>>>;
  /** Gives up when it aborts. */
  readonly signal: AbortSignal;
}

/**
 * Starts a seed, and then all other nodes at once, including the dashboard's.
 *
 * @throws `Error` if the seed or the dashboard's node does not start. No process is left running.
 */
export async function createCluster({ counts, signal, ...init }: ClusterInit): Promise<Cluster> {
  const program = await bundleNodeProcess();
  signal.throwIfAborted();
  const supervisor = new Supervisor({ ...init, program, key: createGroupKey() });
  const stop = (): void => supervisor.killAll();
  signal.addEventListener("abort", stop, { once: true });
  try {
    const seed = await supervisor.start("seed");
    signal.throwIfAborted();
    const others = Object.entries(counts).flatMap(
      ([role, length]) => Array.from({ length }, () => supervisor.start(role as Role)), // `entries` forgets the type of the keys
    );
    const started = Promise.all([seed, ...others]);
    started.catch(() => {}); // the callers that await it get the error
    const node = await createNode({
      network: init.network,
      seeds: [seed.state.address],
      tags: ["dashboard", "name=dashboard"],
      listen: ["127.0.0.1:0"],
      log: stderrLog(init.log),
    });
    const cluster = {
      supervisor,
      node,
      summary: undefined as Cluster["summary"],
      started,
      async close() {
        await Promise.all([supervisor.close(), node.close()]);
      },
    };
    void (async () => {
      for await (const delivery of node.streams.consume(Summaries).deliveries()) {
        if (delivery.kind !== "gap")
          cluster.summary = { tally: delivery.item, from: delivery.producer };
      }
    })();
    return cluster;
  } catch (error) {
    supervisor.killAll();
    await supervisor.close();
    throw error;
  } finally {
    signal.removeEventListener("abort", stop);
  }
}
