import { defineMetric } from "@mosaik/primitives";
import { defineAction, defineSection } from "@mosaik/transport/advanced";
import * as v from "valibot";

const text = v.pipe(v.string(), v.maxLength(512));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

const entry = v.object({
  tags: v.array(text),
  addresses: v.array(text),
  /** Ids by the kind of offer. */
  offers: v.record(text, v.array(text)),
  /** The number of its tickets. */
  tickets: count,
  version: v.object({ epoch: count, sequence: count }),
  /** The time of the signature by the peer's wall clock, milliseconds. */
  signedAt: v.number(),
  /** Milliseconds since its last announcement; 0 for the node itself. */
  ageMs: v.number(),
  /** Estimated round-trip time from the node to this peer, milliseconds, two digits. Absent for a new node. */
  estimatedRttMs: v.optional(v.number()),
});

/** An entry in {@link CatalogSection}. */
export type CatalogEntry = v.InferOutput<typeof entry>;

/**
 * The signed entry of a peer, so that a reader can verify it without trust in the node that shows it:
 * bytes of a signed message, none where the peer is unknown. Pass it to `Discovery.addEntry`, or compare it
 * with that of another node.
 */
export const CatalogEntrySection = defineSection("catalog.entry", {
  version: 1,
  value: v.object({
    signed: v.optional(v.custom<Uint8Array>((it) => it instanceof Uint8Array)),
    /** The result of verifying its signature again, at the node that was asked. */
    signature: v.picklist(["valid", "invalid", "absent"]),
  }),
  query: v.object({ peer: text }),
});

/**
 * The catalog of a node. Signatures were verified when the entries arrived. Without a query, it has all
 * peers, which do not fit into one answer above about a thousand; with one, a page of them by id, which
 * is shorter than `limit` where entries are large.
 */
export const CatalogSection = defineSection("catalog", {
  version: 1,
  value: v.object({
    me: entry,
    /** The other peers, and their number on all pages. */
    peers: v.record(text, entry),
    size: count,
    /** True for a partial catalog, which lacks the peers that its node does not need. Absent for a full one. */
    partial: v.optional(v.boolean()),
    /** The first id of the next page. */
    next: v.optional(text),
    /** Its neighbours, with which it gossips; or the source of a partial catalog. */
    neighbours: v.array(text),
    /** The number of refused entries, by error code. */
    refused: v.record(text, count),
    /** The addresses of another running node with the same secret key. Absent without one. */
    duplicate: v.optional(v.array(text)),
  }),
  query: v.optional(v.object({ from: text, limit: v.pipe(count, v.minValue(1), v.maxValue(512)) })),
});

/**
 * The peers that disappeared without a leave message in the last hour and have not returned, as the
 * node last knew them: they crashed, froze or were cut off. At most 64.
 */
export const DisappearedSection = defineSection("catalog.disappeared", {
  version: 1,
  value: v.record(
    text,
    v.object({
      tags: v.array(text),
      offers: v.record(text, v.array(text)),
      /** The time at which it was found missing, by the wall clock of the node, milliseconds. */
      at: v.number(),
      /**
       * The last time at which the node knew it to be alive, by the same clock. This is up to about three seconds
       * before it failed. Missing if the two were never connected.
       */
      aliveAt: v.optional(v.number()),
      /** True after {@link DismissAction}. */
      dismissed: v.optional(v.boolean()),
    }),
  ),
});

/**
 * Declares that a peer which disappeared is gone for good, so that it is not a problem any more. One
 * node that remembers it is enough. If the peer returns and disappears again, that is news.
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
