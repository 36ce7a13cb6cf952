/**
 * Finds the nodes of a network. Each node signs an entry with its addresses, tags and offers, and gossip spreads these
 * entries into the {@link Catalog} of every other node.
 *
 * A node from `createNode` has this service as `node.discovery`: see {@link Discovery}. For `composeNode`, add
 * {@link discovery} to the services.
 *
 * @module
 */

export type { AsyncTicketRule, PeerDecision, TicketHolder, TicketRule } from "@mosaik/transport";
export type { AddressBook } from "./address-book.ts";
export type { DiscoveryTuning } from "./config.ts";
export type {
  Catalog,
  ClockStatus,
  DepartureReason,
  Discovery,
  DiscoveryEvent,
  DuplicateNode,
  EntryRefusal,
  PeerEntry,
  PeerInfo,
} from "./discovery.ts";
export type { PeerPredicate, PeerRule } from "./peer-decisions.ts";
export type { PeerPreference } from "./preferred-peers.ts";
export { type DiscoveryOptions, discovery } from "./service.ts";
