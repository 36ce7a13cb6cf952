import { stderrLog } from "@mosaik/cli/internal";
import { createGroupKey } from "mosaik";
import { bundleNodeProcess } from "./node-bundle.ts";
import { createObserver, type Observer } from "./observer.ts";
import { type Member, type RunningMember, Supervisor } from "./supervisor.ts";

/** How many processes of each role there are at the start, beside the seed. */
export interface Cast {
  readonly sensors: number;
  readonly aggregators: number;
  readonly recorders: number;
}

/** A running cluster: its processes and the dashboard's node. */
export interface Cluster {
  readonly supervisor: Supervisor;
  readonly observer: Observer;
  /** Resolves once every process of the cast is up; rejects if one fails to start. */
  readonly started: Promise<readonly RunningMember[]>;
  /** Stops all nodes and ends their processes. Idempotent. */
  close(): Promise<void>;
}

/** Settings of a cluster. */
export interface ClusterInit {
  readonly network: string;
  readonly cast: Cast;
  readonly log: string;
  /** True if its processes serve metrics for Prometheus. */
  readonly metrics: boolean;
  /** Called with the output of processes and the way they ended. */
  readonly say: (name: string, text: string) => void;
  /** Gives up when it aborts. */
  readonly signal: AbortSignal;
}

/**
 * Starts a seed, then all other nodes at once, including the dashboard's.
 *
 * @throws `Error` if the seed or the dashboard's node does not start. No process is left running.
 */
export async function createCluster(init: ClusterInit): Promise<Cluster> {
  const { network, log, metrics, say, signal, cast } = init;
  const key = createGroupKey();
  const program = await bundleNodeProcess();
  signal.throwIfAborted();
  const supervisor = new Supervisor({ program, network, key, log, metrics, say });
  const stop = (): void => supervisor.killAll();
  signal.addEventListener("abort", stop, { once: true });
  try {
    const seed = await supervisor.start("seed");
    signal.throwIfAborted();
    const others = rolesOf(cast).map((role) => supervisor.start(role));
    const started = Promise.all([seed, ...others]);
    started.catch(() => {}); // the callers that await it get the error
    const { address } = seed.state;
    const observer = await createObserver({ network, key, seed: address, log: stderrLog(log) });
    return {
      supervisor,
      observer,
      started,
      async close() {
        await Promise.all([supervisor.close(), observer.close()]);
      },
    };
  } catch (error) {
    supervisor.killAll();
    await supervisor.close();
    throw error;
  } finally {
    signal.removeEventListener("abort", stop);
  }
}

function rolesOf({ sensors, aggregators, recorders }: Cast): Member["role"][] {
  const many = (count: number, role: Member["role"]) => Array.from({ length: count }, () => role);
  return [
    ...many(sensors, "sensor"),
    ...many(aggregators, "aggregator"),
    ...many(recorders, "recorder"),
  ];
}
