import type { PeerId } from "@mosaik/primitives";
import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives/internal";
import type { TransportFactory } from "../transport.ts";
import { Links, type MemoryConditions, type MemoryNetworkOptions } from "./links.ts";
import { AddressTable, isMemoryAddress, MemoryTransport } from "./transport.ts";

/** A simulated network inside one process. Its methods inject faults. */
export interface MemoryNetwork {
  /**
   * Creates the transport for one node. Pass it to `composeNode`.
   *
   * @param options.address - The address of the node, `/memory/<number>`. A restarted node may
   * reuse its previous address. Default: a new address.
   * @param options.listen - With `[]`, the node only dials, like a browser: it announces no address, and dials to it
   * are refused. Default: it listens at its address.
   * @throws `RangeError` if the address has another form, and `TypeError` if `listen` is not empty.
   */
  transport(options?: {
    readonly address?: string;
    readonly listen?: readonly [] | undefined;
  }): TransportFactory;
  /** Changes the latency and the other conditions of the network from now on. */
  change(conditions: Partial<MemoryConditions>): void;
  /**
   * Partitions the network, so that peers in different groups cannot reach each other. The peers
   * that you do not list form one more group. Dials across the partition time out. Bytes sent
   * across it are held back, and arrive when it ends.
   *
   * Partitions add up: two peers reach each other only if no partition separates them. Dispose of
   * the result to end this partition, or call {@link heal} to end all of them.
   */
  partition(...groups: readonly (readonly PeerId[])[]): Disposable;
  /** Like {@link partition}, but blocks only the direction from `from` to `to`. */
  partitionOneWay(from: readonly PeerId[], to: readonly PeerId[]): Disposable;
  /** Blocks all traffic between two peers. Their connections stay open but silent. */
  stall(a: PeerId, b: PeerId): Disposable;
  /** Breaks all connections of a node, as a load balancer or a firewall may. Both ends notice, and can dial again. */
  reset(peer: PeerId): void;
  /** Removes all partitions and stalls. */
  heal(): void;
  /**
   * Ends a node as if its process had been killed. Its callbacks are no longer called, its peers
   * notice that their connections are lost, and its address becomes free.
   */
  kill(peer: PeerId): void;
  /**
   * Stops a node as SIGSTOP would. It neither sends nor receives, and its connections stay open.
   * What it has sent before still arrives. Its timers keep running unless you also pause its clock,
   * with `clock.pause()` in a simulated world.
   */
  freeze(peer: PeerId): void;
  /** Lets a frozen node send and receive again. */
  thaw(peer: PeerId): void;
}

const conditionNames: OptionNames<MemoryConditions> = {
  latencyMs: true,
  bytesPerSecond: true,
  connectFailure: true,
  connectionLoss: true,
  split: true,
};
const optionNames: OptionNames<MemoryNetworkOptions> = {
  clock: true,
  random: true,
  trace: true,
  ...conditionNames,
};

/**
 * Creates a network inside one process. Use it with the real clock to run several nodes without
 * sockets, or with a virtual clock for simulations, in which the same seed gives the same run.
 * @example
 * ```ts
 * import { World } from "@mosaik/testing";
 * import { createMemoryNetwork } from "@mosaik/transport/memory";
 *
 * const world = new World({ seed: 1 });
 * const network = createMemoryNetwork({
 *   clock: world.clock(),
 *   random: world.random("network"),
 *   trace: world.trace,
 *   latencyMs: [1, 20],
 * });
 * const transport = network.transport(); // for composeNode({ transport })
 * ```
 */
export function createMemoryNetwork(options: MemoryNetworkOptions): MemoryNetwork {
  checkOptions("createMemoryNetwork()", options, optionNames);
  const links = new Links(options);
  const table = new AddressTable(links);
  const { faults } = links;
  /** Applies a fault; disposing of it resumes what it blocked. */
  const fault = (kind: string, from: string, to: string, rule: Disposable): Disposable => {
    links.recordFault(kind, from, to);
    return {
      [Symbol.dispose]: () => {
        rule[Symbol.dispose]();
        links.recordFault(`${kind} over`, from, to);
        links.release();
      },
    };
  };
  return {
    transport(transportOptions = {}) {
      checkOptions("transport()", transportOptions, { address: true, listen: true });
      const { address, listen } = transportOptions;
      const dialsOnly = Array.isArray(listen) && listen.length === 0;
      checkType("listen", "[] on a simulated network", listen, dialsOnly || listen === undefined);
      if (address !== undefined && !isMemoryAddress(address)) {
        throw new RangeError(`invalid address "${address}": expected /memory/<number>`);
      }
      return (context) =>
        new MemoryTransport(table, context, address ?? table.freshAddress(), dialsOnly);
    },
    change(conditions) {
      checkOptions("change()", conditions, conditionNames);
      links.conditions = { ...links.conditions, ...conditions };
    },
    partition: (...groups) =>
      fault(
        "partition",
        groups.map((group) => group.join()).join("|"),
        "",
        faults.partition(groups),
      ),
    partitionOneWay: (from, to) =>
      fault("partition one way", from.join(), to.join(), faults.oneWay(from, to)),
    stall: (a, b) => fault("stall", a, b, faults.stall(a, b)),
    reset(peer) {
      links.recordFault("reset", peer);
      for (const transport of table.of(peer)) transport.reset();
    },
    heal() {
      links.recordFault("heal");
      faults.heal();
      links.release();
    },
    kill(peer) {
      links.recordFault("kill", peer);
      faults.thaw(peer);
      for (const transport of table.of(peer)) transport.vanish();
      links.release();
    },
    freeze(peer) {
      links.recordFault("freeze", peer);
      faults.freeze(peer);
    },
    thaw(peer) {
      links.recordFault("thaw", peer);
      faults.thaw(peer);
      links.release();
    },
  };
}
