/**
 * A network inside one process, for tests and simulations. {@link createMemoryNetwork} connects nodes without
 * sockets, and can add latency, partition the network, and freeze or kill nodes.
 *
 * @module
 */

export type { MemoryConditions, MemoryNetworkOptions, MemoryTrace } from "./links.ts";
export { createMemoryNetwork, type MemoryNetwork } from "./network.ts";
