import { defineMetric } from "@mosaik/primitives";

/** The metrics of `@mosaik/transport`. */
export const transportMetrics = {
  problems: defineMetric("mosaik_node_problems", {
    kind: "gauge",
    help: "Problems in the status of this node, by name.",
    unit: "problems",
    label: "name",
  }),
  connections: defineMetric("mosaik_connections", {
    kind: "gauge",
    help: "Peers with an admitted connection.",
    unit: "connections",
  }),
  opened: defineMetric("mosaik_connections_opened_total", {
    kind: "counter",
    help: "Connections that were admitted, by who opened them.",
    unit: "connections",
    label: "direction",
  }),
  closed: defineMetric("mosaik_connections_closed_total", {
    kind: "counter",
    help: "Admitted connections that ended, by reason.",
    unit: "connections",
    label: "reason",
  }),
  refused: defineMetric("mosaik_connections_refused_total", {
    kind: "counter",
    help: "Connections that were not admitted, by reason.",
    unit: "connections",
    label: "reason",
  }),
  dialsFailed: defineMetric("mosaik_dials_failed_total", {
    kind: "counter",
    help: "Dials that failed, by reason.",
    unit: "dials",
    label: "reason",
  }),
  bytesSent: defineMetric("mosaik_sent_bytes_total", {
    kind: "counter",
    help: "Bytes sent over links, framing included, by protocol.",
    unit: "bytes",
    label: "protocol",
  }),
  bytesReceived: defineMetric("mosaik_received_bytes_total", {
    kind: "counter",
    help: "Bytes received over links, framing included, by protocol.",
    unit: "bytes",
    label: "protocol",
  }),
  relayedBytes: defineMetric("mosaik_relayed_bytes_total", {
    kind: "counter",
    help: "Bytes that this node has relayed between others, in both directions.",
    unit: "bytes",
  }),
  roundTrip: defineMetric("mosaik_round_trip_seconds", {
    kind: "histogram",
    help: "Round trips of pings.",
    unit: "seconds",
    buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5],
  }),
  eventLoopDelay: defineMetric("mosaik_event_loop_delay_seconds", {
    kind: "histogram",
    help: "How late a timer fires, sampled four times a second.",
    unit: "seconds",
    buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10],
  }),
} as const;
