import { defineMetric } from "@mosaik/primitives";
import { defineAction, defineSection } from "@mosaik/transport";
import * as v from "valibot";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const entry = v.object({
  tags: v.array(text),
  /** The tag that is its role. It is absent if it has none. */
  role: v.optional(text),
  addresses: v.array(text),
  /** Ids by the kind of offer. */
  offers: v.record(text, v.array(text)),
  /** The number of its tickets. */
  tickets: count,
  version: v.object({ epoch: count, sequence: count }),
  /** When the peer signed the entry by its own clock, in milliseconds since 1970. */
  signedAt: v.number(),
  /** Milliseconds since its last announcement; 0 for the node itself. */
  ageMs: v.number(),
  /**
   * The estimated round-trip time to this peer in milliseconds, to two significant digits. It is
   * absent for a new node.
   */
  estimatedRttMs: v.optional(v.number()),
});

/** An entry in {@link CatalogSection}. */
export type CatalogEntry = v.InferOutput<typeof entry>;

/**
 * The signed entry of a peer, so that a reader can verify it without trusting the node that shows
 * it. The bytes are absent if the peer is unknown. Pass them to `Discovery.addEntry`, or compare
 * them with the answer of another node.
 */
export const CatalogEntrySection = defineSection("catalog.entry", {
  version: 1,
  value: v.object({
    signed: v.optional(v.custom<Uint8Array>((it) => it instanceof Uint8Array)),
    /** The result of verifying the signature again on the node that was asked. */
    signature: v.picklist(["valid", "invalid", "absent"]),
  }),
  query: v.object({ peer: text }),
});

/**
 * The catalog of a node, whose signatures were verified when the entries arrived. Without a query,
 * the answer lists all peers, which stops fitting at about a thousand peers. With a query, it is a
 * page of peers in the order of their ids. A page has fewer than `limit` peers if their entries are
 * large.
 */
export const CatalogSection = defineSection("catalog", {
  version: 1,
  value: v.object({
    me: entry,
    /** The other peers on this page, and the number of peers on all pages. */
    peers: v.record(text, entry),
    size: count,
    /**
     * True for a partial catalog, which lacks the peers that its node does not need. It is absent
     * for a full catalog.
     */
    partial: v.optional(v.boolean()),
    /** The first id of the next page. */
    next: v.optional(text),
    /** The peers that the node gossips with, or the source of its partial catalog. */
    neighbours: v.array(text),
    /** The number of refused entries, by error code. */
    refused: v.record(text, count),
    /**
     * The addresses of another running node with the same secret key. It is absent if there is no
     * such node.
     */
    duplicate: v.optional(v.array(text)),
  }),
  query: v.optional(v.object({ from: text, limit: v.pipe(count, v.minValue(1), v.maxValue(512)) })),
});

/**
 * Up to 64 peers that disappeared without a leave message in the last hour and have not returned,
 * as the node last knew them. These peers have crashed, frozen or been cut off.
 */
export const DisappearedSection = defineSection("catalog.disappeared", {
  version: 1,
  value: v.record(
    text,
    v.object({
      tags: v.array(text),
      /** The tag that was its role, as in the catalog. */
      role: v.optional(text),
      offers: v.record(text, v.array(text)),
      /** When the peer was found missing by the node's wall clock, in milliseconds since 1970. */
      at: v.number(),
      /**
       * The last time at which the node knew it to be alive, by the same clock. This is up to about three seconds
       * before it failed. Missing if the two were never connected.
       */
      aliveAt: v.optional(v.number()),
      /** When the node first learned of it, by the same clock. A partial catalog learns of peers late, and leaves it out. */
      foundAt: v.optional(v.number()),
      /**
       * The peers with the same name, or without a name and with the same tags, that have left gracefully since one of them
       * disappeared: when the node first learned of each, and when it left. A partial catalog leaves them out.
       */
      left: v.optional(v.record(text, v.object({ foundAt: v.number(), at: v.number() }))),
      /** True after the action `catalog.dismiss`. */
      dismissed: v.optional(v.boolean()),
      /** False if the peer lacks the grant `keep:data`, so that it is no data node, whatever it has offered. */
      mayKeepData: v.optional(v.boolean()),
    }),
  ),
});

/**
 * Declares that a peer that has disappeared is gone for good, so that it no longer counts as a
 * problem. Tell every node, because a node keeps the dismissal only until it restarts. If the peer
 * returns and disappears again, it is reported again.
 */
export const DismissAction = defineAction("catalog.dismiss", {
  version: 1,
  input: v.object({ peer: text }),
  /** False if the node does not remember the peer. */
  output: v.object({ dismissed: v.boolean() }),
});

/** The metrics of `@mosaik/discovery`. */
export const discoveryMetrics = {
  peers: defineMetric("mosaik_discovery_peers", {
    kind: "gauge",
    help: "Other peers in the catalog.",
    unit: "peers",
  }),
  clockOffset: defineMetric("mosaik_clock_offset_seconds", {
    kind: "gauge",
    help: "How far the node's clock is ahead of those of its connected peers (behind where negative): the median.",
    unit: "seconds",
  }),
  neighbours: defineMetric("mosaik_discovery_neighbours", {
    kind: "gauge",
    help: "Peers that the node gossips with.",
    unit: "peers",
  }),
  discovered: defineMetric("mosaik_discovery_peers_discovered_total", {
    kind: "counter",
    help: "Peers that were added to the catalog.",
    unit: "peers",
  }),
  departed: defineMetric("mosaik_discovery_peers_departed_total", {
    kind: "counter",
    help: "Peers that were removed from the catalog, by reason.",
    unit: "peers",
    label: "reason",
  }),
  refused: defineMetric("mosaik_discovery_entries_refused_total", {
    kind: "counter",
    help: "Entries that were refused, by reason.",
    unit: "entries",
    label: "reason",
  }),
  duplicates: defineMetric("mosaik_discovery_duplicates", {
    kind: "gauge",
    help: "1 while another node runs with the secret key of this one.",
    unit: "nodes",
  }),
  announcements: defineMetric("mosaik_discovery_announcements_total", {
    kind: "counter",
    help: "Announcements of the node's own entry.",
    unit: "announcements",
  }),
  gossipDropped: defineMetric("mosaik_discovery_gossip_dropped_total", {
    kind: "counter",
    help: "Messages of neighbours that were dropped because they exceeded the rate limit.",
    unit: "messages",
  }),
  syncs: defineMetric("mosaik_discovery_syncs_total", {
    kind: "counter",
    help: "Synchronisations of the catalog that the node started, by outcome.",
    unit: "syncs",
    label: "outcome",
  }),
} as const;
