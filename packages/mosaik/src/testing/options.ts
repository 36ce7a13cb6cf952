import type { LogDestination, Logger } from "@mosaik/primitives";
import {
  adaptLogger,
  checkDate,
  checkInteger,
  checkType,
  type OptionNames,
} from "@mosaik/primitives/internal";
import type { ServiceFactories } from "mosaik/advanced";
import type { NodeOptions } from "../node.ts";
import { patienceMsDefault, startMsDefault } from "./config.ts";
import type { TestNode } from "./test-node.ts";

/** Options of the simulation in which a test runs. */
interface SimulationOptions {
  /** An integer that seeds all randomness: ids, jitter, elections and random faults. Default: 1. */
  readonly seed?: number | undefined;
  /** What the clock shows when the test begins. Default: 1 January 2026, 00:00 UTC. */
  readonly now?: Date | undefined;
  /**
   * How long virtual time waits for a handler that shows no activity, such as a handler that waits
   * for a real server, in real milliseconds. If a test hangs for twice this time, mosaik prints
   * what it is waiting for. Default: 1,000.
   */
  readonly patienceMs?: number | undefined;
  /** Where the nodes log, such as `console`. Default: errors go to stderr, and `DEBUG=mosaik:*` shows more. */
  readonly log?: LogDestination | undefined;
}

/** The options of `createNode` that also apply in a simulation. */
export interface OwnNodeOptions<Added = ServiceFactories>
  extends Pick<NodeOptions, "tags" | "telemetry" | "writeTimeoutMs"> {
  /** Additional services, as in `createNode`. */
  readonly services?: Added | undefined;
}

/** Options of `createTestNode()`. */
export interface TestNodeOptions<Added = ServiceFactories>
  extends SimulationOptions,
    OwnNodeOptions<Added>,
    Pick<NodeOptions, "quotaBytes" | "space"> {}

/** Options of `createTestCluster()`. */
export interface TestClusterOptions extends SimulationOptions, Pick<NodeOptions, "quotaBytes"> {
  /**
   * The space or spaces of the data nodes that the cluster begins with. Default: they keep the data of every space,
   * until `addNode({ space })` adds a data node of another space than the default.
   */
  readonly space?: NodeOptions["space"];
  /** How many data nodes the cluster begins with. Each space ends up on at most three of them. Default: 3. */
  readonly dataNodes?: number | undefined;
  /**
   * The range of the network's latency, in virtual milliseconds. With a latency, the seed also decides the order in
   * which messages arrive. Default: `[0, 0]`, so that calls take no time.
   */
  readonly latencyMs?: readonly [min: number, max: number] | undefined;
  /**
   * The bandwidth of each connection in each direction, in bytes per virtual second: 125,000 is 1 Mbit/s.
   * `cluster.throttle()` changes it later. Default: `Infinity`.
   */
  readonly bytesPerSecond?: number | undefined;
}

/** Options of `cluster.addNode()`. */
export interface AddNodeOptions<Added = ServiceFactories, Services = unknown>
  extends OwnNodeOptions<Added> {
  /** The name of the node in logs and error messages. Default: `node-1`, `node-2` and so on. */
  readonly name?: string | undefined;
  /**
   * Keeps the logs of the node's groups on a simulated disk, as `dir` does in production, so that
   * they survive a crash. Without a disk, the node only observes a group, unless `join` is given a `storage`.
   * Default: false, or true with `space`.
   */
  readonly hasDisk?: boolean | undefined;
  /**
   * Makes the node a data node of this space, or of these spaces. The first data node of a space
   * starts it alone, and from the third on it survives a failure. Default: the node is a client.
   */
  readonly space?: NodeOptions["space"];
  /** With `[]`, the node only dials, like a browser, and no other node can dial it. Default: it listens. */
  readonly listen?: readonly [] | undefined;
  /**
   * How far the node's wall clock is ahead, in milliseconds, or behind if negative. A node that listens cannot join
   * with more than ten seconds. Default: 0.
   */
  readonly skewMs?: number | undefined;
  /** What your process does when it starts, such as starting workers. It runs again after each restart. */
  readonly setup?: ((node: TestNode & Services) => unknown) | undefined;
}

const simulationNames: OptionNames<SimulationOptions> = {
  seed: true,
  now: true,
  patienceMs: true,
  log: true,
};
const ownNames: OptionNames<OwnNodeOptions> = {
  tags: true,
  telemetry: true,
  writeTimeoutMs: true,
  services: true,
};

export const testNodeNames: OptionNames<TestNodeOptions> = {
  ...simulationNames,
  ...ownNames,
  space: true,
  quotaBytes: true,
};
export const testClusterNames: OptionNames<TestClusterOptions> = {
  ...simulationNames,
  quotaBytes: true,
  space: true,
  dataNodes: true,
  latencyMs: true,
  bytesPerSecond: true,
};
export const addNodeNames: OptionNames<AddNodeOptions> = {
  ...ownNames,
  name: true,
  hasDisk: "boolean",
  space: true,
  listen: true,
  skewMs: true,
  setup: true,
};

/** The checked options of a cluster, with their defaults. */
export interface ClusterSettings {
  readonly seed: number;
  readonly startMs: number;
  readonly patienceMs: number;
  readonly dataNodes: number;
  readonly latencyMs: readonly [min: number, max: number];
  readonly bytesPerSecond: number;
  readonly log: Logger | undefined;
  readonly quotaBytes: number | undefined;
  /** False if every heartbeat is simulated, however long nothing else happens. */
  readonly skipsIdleTime: boolean;
  /** True if the trace of the world hashes every frame of the network, which takes time for each byte. */
  readonly tracesFrames: boolean;
}

/** @throws `TypeError` or `RangeError` if an option is not valid. */
export function readClusterSettings(options: TestClusterOptions): ClusterSettings {
  const { seed = 1, now = new Date(startMsDefault), patienceMs = patienceMsDefault } = options;
  const { dataNodes = 3, latencyMs = [0, 0], quotaBytes } = options;
  checkInteger("seed", seed, 0);
  checkInteger("patienceMs", patienceMs, 20);
  checkInteger("dataNodes", dataNodes, 1);
  checkDate("now", now);
  const startMs = now.getTime();
  if (startMs < 86_400_000)
    throw new RangeError(`now must be after 1 January 1970, got ${now.toISOString()}`);
  const [min = -1, max = -1] = Array.isArray(latencyMs) ? latencyMs : [];
  const isRange = min >= 0 && max >= min && Number.isFinite(max);
  checkType("latencyMs", "a range of milliseconds such as [1, 20]", latencyMs, isRange);
  const { bytesPerSecond = Number.POSITIVE_INFINITY } = options;
  checkBandwidth(bytesPerSecond);
  const log = options.log === undefined ? undefined : adaptLogger(options.log);
  return {
    seed,
    startMs,
    patienceMs,
    dataNodes,
    latencyMs,
    bytesPerSecond,
    log,
    quotaBytes,
    skipsIdleTime: true,
    tracesFrames: false,
  };
}

/** @throws `TypeError` unless the bandwidth is a number above 0. */
export function checkBandwidth(bytesPerSecond: number): void {
  const isValid = typeof bytesPerSecond === "number" && bytesPerSecond > 0;
  checkType("bytesPerSecond", "a number above 0, or Infinity", bytesPerSecond, isValid);
}
