import { checkOptions, type OptionNames, type PeerId } from "@mosaik/primitives";
import type { TransportFactory } from "../transport.ts";
import { Links, type MemoryConditions, type MemoryNetworkOptions } from "./links.ts";
import { AddressTable, isMemoryAddress, MemoryTransport } from "./transport.ts";

/** A network within one process, with simulated faults. */
export interface MemoryNetwork {
  /**
   * The transport of a node, for `composeNode`.
   *
   * @param options.address - The address of the node, `/memory/<number>`; a restarted node may use its
   * former one. Default: a new one.
   * @throws `RangeError` where the address has another form.
   */
  transport(options?: { readonly address?: string }): TransportFactory;
  /** Changes the conditions from now on. */
  change(conditions: Partial<MemoryConditions>): void;
  /**
   * Partitions the network: peers of different groups do not reach each other, and peers in no group
   * form one of their own. Sent bytes are held, and arrive after the partition; dials time out. Several
   * partitions add up: a peer reaches only those that are on its side in each of them. Disposing of the
   * result removes the partition, `heal` removes all.
   */
  partition(...groups: readonly (readonly PeerId[])[]): Disposable;
  /** Like `partition`, but only in the direction from the first peers to the second. */
  partitionOneWay(from: readonly PeerId[], to: readonly PeerId[]): Disposable;
  /** Separates two peers from each other: their connections stay open, and are silent. */
  stall(a: PeerId, b: PeerId): Disposable;
  /** Removes all partitions and stalls. */
  heal(): void;
  /**
   * Ends a node like a killed process: its callbacks are not called any more, the other ends notice the
   * loss of its connections, and its address is free.
   */
  kill(peer: PeerId): void;
  /**
   * Stops a node like SIGSTOP: it neither sends nor receives, and its connections stay open. Its timers
   * still run: stop its clock too (`clock.pause()` in a simulated world).
   */
  freeze(peer: PeerId): void;
  /** Reconnects a frozen peer. */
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
 * Creates a network within one process: for programs of several nodes, with a real clock, and for
 * simulations, with a virtual one. The same seed gives the same run.
 *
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
      checkOptions("transport()", transportOptions, { address: true });
      const { address } = transportOptions;
      if (address !== undefined && !isMemoryAddress(address)) {
        throw new RangeError(`invalid address "${address}": expected /memory/<number>`);
      }
      return (context) => new MemoryTransport(table, context, address ?? table.freshAddress());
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
