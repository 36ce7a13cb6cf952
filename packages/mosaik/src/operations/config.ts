/** Where the servers listen by default: on this machine only, because they have no authentication. */
export const defaultAddresses = {
  health: "127.0.0.1:8080",
  /** The port that is registered for OpenTelemetry's Prometheus exporters. */
  metrics: "127.0.0.1:9464",
  verdict: "127.0.0.1:9465",
} as const;

/**
 * The shortest time between two readings of a node's metrics, in milliseconds. It keeps `serveMetrics` below the 50
 * requests per second that a node allows a diagnostics client.
 */
export const metricsReadIntervalMs = 25;

/** Timings and limits of `watchNetwork`. */
export const networkWatchLimits = {
  /** The default time between two reports of a node, in milliseconds. */
  everyMs: 1_000,
  /** A node that does not answer within this many milliseconds counts as silent. */
  answerMs: 5_000,
  /**
   * How long a dial is waited for before another node is also asked to forward the reports, in milliseconds. It leaves
   * time for a tunnel, whose reports nobody can falsify.
   */
  directMs: 2_500,
  /** A node may answer with a section that it computed this many milliseconds ago. */
  sectionAgeMs: 500,
  /** How long events are kept, in milliseconds. No check looks back further. */
  eventsMs: 120_000,
  /** How long `settle` waits at most to see whether possible problems last, in milliseconds. It exceeds every grace period. */
  doubtMs: 20_000,
  /** How long `whyNotStop` waits by default, in milliseconds. An idle disk is written at least every 5 s. */
  stopMs: 10_000,
  /** How long the data nodes must have answered before `whyNotStop` gives up on an unknown name, in milliseconds. */
  unknownMs: 3_000,
  /** How often `settle` looks while it waits, in milliseconds. */
  pollMs: 200,
  /** The maximum number of nodes that are read at the same time, which bounds the load. More nodes take turns. */
  nodesAtOnce: 64,
  /** How often a node is read in one turn. A rate needs two reports. */
  readsPerTurn: 2,
} as const;

/**
 * The shortest time over which a rate is measured, in milliseconds. It has two or three items of a flow of one a second,
 * and both round to 1. A shorter time would show that flow as 0 or 2.
 */
export const rateSpanMs = 2_500;

/** The longest time over which a rate is measured, in milliseconds. A reader keeps a sample for each {@link rateSpanMs} of it. */
export const rateHistoryMs = 60_000;

/** How `mosaik status` and `mosaik doctor` ask for a verdict. */
export const commandVerdict = {
  /** The time between two reports of a node, in milliseconds. Slow consumers show up in the difference between them. */
  everyMs: 500,
  /** The default time limit, in milliseconds. It leaves time for a silent node, and then for the longest grace period. */
  timeoutMs: 30_000,
} as const;

/** How often a draining HTTP server closes the connections whose last request has ended, in milliseconds. */
export const idleSweepMs = 25;

/**
 * How long a draining server keeps its sockets after its last request, in milliseconds. This is a
 * long round trip, in which a new connection can send its request and a WebSocket can close.
 */
export const drainGraceMs = 250;

/** Catalog entries are refused if two clocks differ by more than this, in milliseconds. */
export const driftMs = 10_000;

/** How long other nodes may take to notice that a silent node is gone, in milliseconds. */
export const noticeMs = 15_000;
