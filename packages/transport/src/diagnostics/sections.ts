import * as v from "valibot";
import { defineSection } from "./diagnostics.ts";

export const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
export const text = v.pipe(v.string(), v.maxLength(512));

/** The identity of a node: network, peer, services, versions. */
export const NodeSection = defineSection("node", {
  version: 1,
  value: v.object({
    /** The network's name. */
    network: text,
    peer: text,
    tags: v.array(text),
    seeds: v.array(text),
    /** Its addresses. */
    addresses: v.array(text),
    /** The names of its services. */
    services: v.array(text),
    /** The versions of the packages of its services, by name. */
    packages: v.record(text, text),
    /** The runtime: `Node.js/24`, or the user agent of a browser. */
    runtime: text,
    /** The node's wall clock now and when it started, in milliseconds since 1970. */
    now: v.number(),
    startedAt: v.number(),
    /** Set for a browser or a node with `listen: []`, whose clock does not count. */
    dialsOnly: v.optional(v.boolean()),
  }),
});

const traffic = {
  /** The number of open links. */
  links: count,
  /** Bytes sent and received so far, closed links included. */
  bytesSent: count,
  bytesReceived: count,
  /** Bytes that wait to be sent. */
  backlogBytes: count,
};

/** The admitted connections of a node, by peer. */
export const ConnectionsSection = defineSection("connections", {
  version: 1,
  value: v.record(
    text,
    v.object({
      direction: v.picklist(["inbound", "outbound"]),
      address: text,
      /** Direct, through a relay, or direct by WebRTC. */
      path: v.picklist(["direct", "relay", "webrtc"]),
      /** The smoothed round-trip time, in milliseconds. */
      rttMs: v.number(),
      /**
       * How far the peer's clock is ahead of the node's clock, in milliseconds. It is absent until
       * it has been measured, and for a peer that only dials.
       */
      clockAheadMs: v.optional(v.number()),
      /** When the peer was admitted by the node's clock, in milliseconds since 1970. */
      since: v.number(),
      /** The traffic by protocol. */
      protocols: v.record(text, v.object(traffic)),
    }),
  ),
});

/** One attempt to connect. */
const attempt = v.object({
  /** The time of the attempt by the node's clock, in milliseconds since 1970. */
  at: v.number(),
  tookMs: v.number(),
  /** True if the peer was connected and admitted. */
  ok: v.boolean(),
  /** The error code. */
  code: v.optional(text),
  /** The `detail` of the error, such as `wrong-secret`. */
  detail: v.optional(text),
  reason: v.optional(text),
  /** The addresses that were tried, each with the reason for which it failed. */
  tried: v.optional(v.array(v.object({ address: text, reason: text }))),
});

/** The newest attempts to connect, by peer id or address; the newest is last. */
export const DialsSection = defineSection("dials", {
  version: 1,
  value: v.record(text, v.array(attempt)),
});

/** An attempt to connect in {@link DialsSection}. */
export type DialAttempt = v.InferOutput<typeof attempt>;

/** Inbound connections that were not admitted; the newest is last. */
export const RefusalsSection = defineSection("refusals", {
  version: 1,
  value: v.array(
    v.object({ at: v.number(), peer: text, address: text, reason: text, text: v.optional(text) }),
  ),
});

/** Whether other nodes can dial this node, according to the peers that it has asked to try. */
export const ReachabilitySection = defineSection("reachability", {
  version: 1,
  value: v.object({
    /**
     * `hidden` means that at least one peer cannot dial the node, for example because of a NAT.
     * `unknown` means that no peer on another machine has been asked.
     */
    state: v.picklist(["unknown", "direct", "hidden"]),
    /** True if the node has a reservation at a relay, through which all peers can reach it. */
    viaRelays: v.boolean(),
    /** How many peers reached the node. */
    reachedBy: count,
    /** The peers that could not reach it. */
    failedBy: v.array(text),
  }),
});

/** What the node does as a relay. The section exists only if the node is a relay. */
export const RelaySection = defineSection("relay", {
  version: 1,
  value: v.object({
    /** The number of peers with a reservation. */
    reservations: count,
    /** The number of relayed connections now and so far. */
    circuits: count,
    circuitsSoFar: count,
    /** Bytes relayed so far, in both directions. */
    bytes: count,
    /** True if it limits the bytes or the duration of each connection, so that groups cannot use it. */
    isLimited: v.boolean(),
  }),
});
