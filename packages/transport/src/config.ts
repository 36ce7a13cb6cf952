/** Limits and timings of a node's connections, for `tuning.connections`. Times are in milliseconds. */
export interface ConnectionTuning {
  /**
   * How long an outgoing connection may take, from its dial to its admission. That needs about seven
   * round trips, so distant peers are never reached if it is too short. For round trips between 1 and 1.5
   * seconds, raise it on the node that dials. Default: 10,000.
   */
  readonly dialTimeoutMs?: number;
  /**
   * How long an inbound connection may take to be admitted, which needs three round trips. A longer
   * timeout lets unknown peers occupy connections for longer. Default: 5,000.
   * @internal
   */
  readonly handshakeTimeoutMs?: number;
  /**
   * The interval between pings on a connection. A shorter interval causes more idle traffic.
   * Default: 1,500.
   */
  readonly pingIntervalMs?: number;
  /**
   * How long a peer may be silent before its connection counts as lost. If it is too short, a busy
   * peer looks dead. Default: 5,000.
   */
  readonly maxSilenceMs?: number;
  /**
   * How long a connection without links stays open before the side that dialled closes it. Default:
   * 10,000.
   * @internal
   */
  readonly idleMs?: number;
  /**
   * The maximum number of connections to admitted peers. At the limit, a new connection replaces
   * the connection that has been idle longest, or is refused if none is idle. The node then reports a
   * problem. Up to 16 connections of tools, such as `mosaik status`, do not count. Default: 1,024.
   */
  readonly maxConnections?: number;
}

/** The defaults of {@link ConnectionTuning}. */
export const connectionDefaults: Required<ConnectionTuning> = {
  dialTimeoutMs: 10_000,
  handshakeTimeoutMs: 5_000,
  pingIntervalMs: 1_500,
  maxSilenceMs: 5_000,
  idleMs: 10_000,
  maxConnections: 1_024,
};

/**
 * The maximum number of inbound connections that have not been admitted yet. At the limit, a new
 * connection, or a known peer that finds no room, displaces the oldest connection of the host
 * that has the most. With a lower limit, nodes that start together would have to retry.
 */
export const halfOpenMax = 128;

/**
 * The default limit of the libp2p transport for a node that admits `admittedMax` connections. It leaves room for tools,
 * for handshakes, and for the peers that the node turns away with a reason.
 */
export function transportConnectionsMax(admittedMax = 0): number {
  return Math.max(admittedMax, connectionDefaults.maxConnections) + 2 * halfOpenMax;
}

/**
 * Of two peers, the peer with the greater id waits this long for the other to dial, in
 * milliseconds. If it is too short, peers that dial each other at the same time connect twice. If
 * it is too long, the links of the waiting peer open late.
 */
export const simultaneousDialMs = 150;

/** The delay before the next address is dialled as well, in milliseconds (RFC 8305, section 8). */
export const dialStaggerMs = 250;

/**
 * A node pings its connections in batches, so that it wakes up once for several of them. In a larger
 * batch, the first pongs would wait for the last pings, and round trips would seem too long.
 */
export const pingBatches = { maxConnections: 16, gapMs: 23 } as const;

/** One in so many round trips of a connection updates the metrics and the network coordinate. */
export const roundTripsPerReport = 2;

/** The number of channels that may wait for the admission of their peer. More are refused. */
export const waitingChannelsMax = 16;

/**
 * How long a connection must have had no links before a node at `maxConnections` may replace it, in
 * milliseconds. If it is too short, peers lose the connection that they are about to use. If it is
 * too long, the nodes of a large network have to wait when they start together.
 */
export const spareMs = 1_000;

/**
 * How long after the end of a link its channel may still be taken, in milliseconds. It must exceed a round trip, or a
 * connection whose links have all ended can be reported as full.
 */
export const channelReleaseMs = 1_000;

/**
 * How many connections of tools, such as `mosaik status`, do not count towards `maxConnections`, so that an operator can
 * still look at a full node. Any admitted peer can call itself a tool, so further tools count like other peers.
 */
export const toolConnectionsMax = 16;

/**
 * A timer that fires this many milliseconds late shows that this process is busy. If it is too
 * small, a silent peer is noticed later. If it is too large, the processes on a busy machine
 * suspect each other.
 */
export const busyMs = 100;

/**
 * How long a peer in the catalog may be unreachable before the node reports it, in milliseconds. A
 * shorter time would report peers that have just died, although the catalog drops them within
 * seconds.
 */
export const unreachableReportMs = 8_000;

/**
 * The most bytes that a link holds back until the end of an event loop turn: a little less than
 * four TLS records.
 */
export const coalesceBytesMax = 65_000;

/**
 * Waiting frames are copied into one buffer up to this size. Larger copies would burden the garbage
 * collector.
 */
export const joinedFramesBytesMax = 8 * 1024;

/** The limits of the bytes that a connection has in flight. `CongestionWindow` explains the terms. */
export const congestionLimits = {
  windowBytes: {
    /** The window of a new connection, which is about as large as TCP's. */
    first: 16 * 1024,
    /** The window while there is little to send, which is a quarter of a second at 1 Mbit/s. */
    idle: 32 * 1024,
    /** The window on the slowest links, which is a second at 64 kbit/s. */
    min: 8 * 1024,
  },
  /** How much longer than two horizons a round trip may take, for the peer's own queue or its busy event loop. */
  extraDelayMsMax: 250,
  /** With larger segments, it would take long to notice that a fast link has become slow. */
  segmentBytesMax: 1024 * 1024,
  /** A message on a full link waits about twice this long. With less, a hiccup of the peer would empty the link. */
  horizonMarginMs: 100,
  /** The ping intervals between two measurements of the shortest round trip, each of which may idle the link once. */
  probeTicks: 7,
  /** A peer that sends marks while this many bytes of the control link wait for it is disconnected. */
  unreadBytesMax: 256 * 1024,
  /** The least that a channel sends in its turn, so that a small message needs only one turn. */
  turnBytesMin: 1024,
  /** A channel is full if this many of its bytes wait, so a quiet channel is not full just because another is. */
  channelBytesMax: 16 * 1024,
} as const;

/** Bytes that may wait in a link. A link that needs more is closed as `overloaded`. */
export const linkBacklogBytesMax = 16 * 1024 * 1024;

/** Default of `timeoutMs` in `node.close()`. Kubernetes kills a process 30 seconds after SIGTERM. */
export const nodeCloseMsDefault = 25_000;

/**
 * How long a stop signal that was left to another listener may be the cause of errors, in milliseconds. Supervisors kill
 * a process sooner: systemd, the most patient of the usual ones, waits for 90 seconds.
 */
export const leftSignalMs = 120_000;

/**
 * When each step of `node.close()` must have ended, as a share of `timeoutMs`. A step that hangs
 * still leaves time for the later steps, and a step that ends early passes its time on.
 */
export const closeShares = {
  /** The functions of `beforeClose()`. */
  hooks: 0.5,
  /** Running handlers, which are then aborted. */
  work: 0.8,
  /** Workers give their unfinished jobs back. */
  reports: 0.85,
  /** A terminating node has sent what was queued. The rest of the time is for its data node. */
  handOver: 0.9,
  /** Leadership is handed over, producers send what is left, and the connections close. */
  peers: 0.95,
  all: 1,
} as const;

/**
 * The minimum time that a closing node gives its storages and sockets, however short its deadline
 * is.
 */
export const closeStorageMs = 1_000;

/**
 * For how long after a link's last bytes a congested connection counts as progress of that link, in milliseconds. It is
 * enough for 15 MB in flight at 1 Mbit/s. Without a limit, a peer could prolong a wait forever by claiming congestion.
 */
export const congestedMsMax = 120_000;

/** How long a closed link may make no progress before its last bytes are given up, in milliseconds. */
export const linkCloseTimeoutMs = 5_000;

/** The delays between attempts to replace a relayed connection with a direct connection. */
export const upgradeBackoff = { firstMs: 2_400, longestMs: 300_000, jitter: 1 / 3 } as const;

/** How many addresses of a node its peers learn. A catalog entry holds as many. */
export const announcedAddressesMax = 16;

/** Limits of the check whether other nodes can dial this node. */
export const reachabilityLimits = {
  /**
   * How many peers are asked. A single peer may be in the same local network, and would then prove
   * nothing about other peers. A seed is asked even after that many.
   */
  asksMax: 4,
  /** How long a peer tries to dial the node that asks, in milliseconds. No admission follows that dial. */
  dialMs: 5_000,
  /** How long to wait for an answer, in milliseconds. It is longer than `dialMs`. */
  answerMs: 10_000,
  /** How often the peers that could not dial this node are asked again, in milliseconds. */
  askAgainMs: 30_000,
  /** How many peers this node dials at a time at their request. Further requests are refused. */
  dialsMax: 8,
  /** How many listening ports are tried at the host of a node: TCP and WebSockets, over IPv4 and IPv6. */
  listenersMax: 4,
  /** How many addresses that have answered a test are kept, so that lying peers cannot fill a catalog entry. */
  confirmedMax: 4,
  /** After how many failed tests in a row a learned address is withdrawn. A busy node can fail a single test. */
  failuresMax: 3,
} as const;

/**
 * The limits of hole punching, which connects two nodes directly although neither can be dialled.
 */
export const holePunchingLimits = {
  /**
   * The timeout of one dial with its TLS handshake, in milliseconds. If a NAT drops the first
   * packet, it lets the retransmission in after one second.
   */
  dialMs: 3_000,
  /**
   * The maximum number of dials. A NAT that rejects packets needs several attempts, because both
   * dials must be under way at the same moment.
   */
  dialsMax: 8,
  /**
   * The timeout of all dials together, in milliseconds. Only NATs that give each connection a
   * different port take longer, and they never succeed.
   */
  totalMs: 7_000,
  /** How many peers this node answers at a time. Further peers are refused. */
  peersMax: 8,
} as const;

/** The minimum length of a secret, in hexadecimal digits. 128 random bits cannot be guessed. */
export const secretDigitsMin = 32;

/**
 * How many secrets a node accepts: the current secret, the next secret, and two that are left over
 * from earlier rotations.
 */
export const secretsMax = 4;

/** Limits of what a node spends on its diagnostics. */
export const diagnosticsLimits = {
  /**
   * The maximum number of concurrent clients, in total and from one peer. Further clients are
   * refused as `overloaded`.
   */
  clientsMax: 64,
  clientsPerPeerMax: 8,
  /**
   * The maximum number of links that this node forwards: in total, for one peer, and for one peer to one node. A watch
   * needs 64 at a time, and the node at the far end counts them all against this node's `clientsPerPeerMax`.
   */
  forwardedMax: 320,
  forwardedPerPeerMax: 80,
  forwardedPerRouteMax: 2,
  /**
   * The sustained rate and the burst of one client's requests. Further requests are refused as
   * `busy`.
   */
  requestsPerSecond: 50,
  requestsBurst: 100,
  /**
   * The maximum number of open requests of one client. These are followed sections and events, and
   * delayed answers.
   */
  openRequestsMax: 64,
  /** The maximum size of a message, in bytes. A section that does not fit must be read in parts. */
  messageBytesMax: 1_024 * 1_024,
  /** The bytes that a forwarding node holds for a full link. Even a fast link is full after one large answer. */
  forwardedBytesMax: 4 * 1_024 * 1_024,
  /** The maximum number of transfers of one client. Their windows together fit into the backlog of its link. */
  transfersMax: 3,
  /** The bytes of a transfer that may be in flight or unread. This fills 400 Mbit/s at a round trip of 80 ms. */
  transferWindowBytes: 4 * 1_024 * 1_024,
  /** The largest part of a transfer, and the largest frame whose buffer is used again, in bytes. */
  transferPartBytesMax: 1_024 * 1_024,
  transferBufferBytes: 256 * 1_024,
  /** How long a node waits for a client to read or write the next part before it ends the transfer, in milliseconds. */
  transferIdleMs: 60_000,
  /** The maximum number of sections of a node, and of its actions. */
  sectionsMax: 256,
  /**
   * How many events are kept. Each takes about 200 bytes. With too few, a client that connects late
   * sees little.
   */
  eventsMax: 4_096,
  /** The maximum length of a text among the facts of an event, in characters. Longer texts are cut. */
  factLengthMax: 512,
  /** The maximum number of problems that are sent to a reader. The less severe rest is only counted. */
  problemsSentMax: 64,
  /** The shortest time between two log lines about one problem, in milliseconds. Its message may change with every retry. */
  problemLogMs: 60_000,
  /** Events in one message. */
  eventsAtOnce: 256,
  /**
   * The minimum interval between two computations of a section for its followers in milliseconds,
   * and the maximum share of the time that the computations of a section may take.
   */
  freshMs: 100,
  shareMax: 0.01,
  /** By how many milliseconds of work a section may exceed that share before reads get its cached value. */
  sectionBurstMs: 100,
  /**
   * The share of the time that all clients together may take in the long run, and the burst in
   * milliseconds.
   */
  answersShareMax: 0.02,
  answersBurstMs: 50,
  /**
   * The cost of an answer beyond the measured work, in milliseconds: reading the request,
   * encrypting and writing. We measured that ten greedy clients, at 200 answers a second, cost
   * twice their measured work.
   */
  answerOverheadMs: 0.2,
  /**
   * The most that one answer is charged, in milliseconds. An answer that seems more expensive
   * usually means that the process did not get the CPU, and expensive sections have their own
   * limit.
   */
  answerCostMaxMs: 5,
  /**
   * A client that asks too often is refused only after this many milliseconds, because an immediate
   * answer would invite more requests.
   */
  busyMs: 1_000,
  /** How long a client has to send its credentials after it has opened a link, in milliseconds. */
  credentialsTimeoutMs: 5_000,
} as const;

/**
 * How long an asynchronous rule may take to decide about a peer, in milliseconds. After that, the
 * question has failed.
 */
export const decidingMsMax = 10_000;

/** When an asynchronous rule is asked again about a peer that has not changed. */
export const renewals = {
  /** The time between two questions about a peer that is in use. */
  everyMs: 15_000,
  /** The shortest time between them, however soon the answer ends. */
  soonestMs: 250,
  /** The age at which an answer that nobody has renewed is forgotten. A slow renewal would have ended by then. */
  lapseMs: 15_000 + decidingMsMax,
  /** The age up to which a new link relies on an answer whose renewals fail. */
  newLinkMs: 60_000,
  /** The longest time for which a bare `true` outlasts errors that may be refusals. A database restarts within it. */
  errorsMs: 300_000,
} as const;

/**
 * How many answers of an asynchronous rule are cached. In a network with more peers than this, the
 * rule is asked again all the time, and the peers are disconnected while it decides.
 */
export const decisionsMax = 65_536;

/** The rate limit for events about refused connections. The metric counts all refusals. */
export const refusalEvents = { perSecond: 1, burst: 50 } as const;

/**
 * The rate limit for logging the errors of a rule. Rules are evaluated often, and their errors must
 * not fill the disk.
 */
export const ruleReports = { perSecond: 0.1, burst: 10 } as const;

/**
 * How often the gate reviews what it has allowed, in milliseconds. Expiry causes no event, and
 * access must end within a second of it.
 */
export const reviewIntervalMs = 500;

/**
 * How long running work outlasts the revocation of a ticket while an asynchronous rule decides whether the peer's other
 * tickets suffice, in milliseconds. Together with the interval of reviews it must stay below a second.
 */
export const doubtMsMax = 400;

/**
 * How many tickets a node can show, and the size of each in bytes. A ticket with a certificate
 * chain has about 7 KiB.
 */
export const ticketLimits = { countMax: 8, bytesMax: 8 * 1024 } as const;

/**
 * The maximum size of a control message, in bytes. It leaves room for all tickets, and for a batch
 * of revocations.
 */
export const controlBytesMax: number = 72 * 1024;

/**
 * The maximum size of an encoded network coordinate, in bytes. It leaves room for more dimensions.
 */
export const coordinateBytesMax = 64;

/**
 * How many messages of a peer may wait while a rule decides about it. Further messages end the
 * connection.
 */
export const undecidedMessagesMax = 16;

/**
 * How many bans a node keeps, and how many revoked tickets. Each kind has its own limit, so that
 * revoked tickets never leave a ban without room. Further revocations are refused with an error.
 */
export const revocationsMax = 1_024;

/** How often a peer may change its tickets. Each change makes all services review what they have allowed. */
export const ticketChanges = { perSecond: 4, burst: 64 } as const;

/** Revocations in one message. */
export const revocationsAtOnce = 256;

/** How long `node.revoke()` waits for a peer to confirm a revocation, in milliseconds. */
export const revocationConfirmMs = 5_000;

/** How many discovered peers are remembered until a service listens for them. */
export const discoveredEarlyMax = 16;

/** How often a node with `joinTimeoutMs` checks whether every seed has refused it, in milliseconds. */
export const refusalCheckMs = 100;

/** How many names of nodes, and how many of tools, a node remembers. Beyond that, logs show the ids of the peers that changed longest ago. */
export const peerNamesMax = 4_096;

/** Two wall clocks count as agreeing if they differ by at most this many milliseconds. */
export const clocksAgreeMs = 10_000;

/**
 * The bytes in flight at which a channel is full, on real and simulated connections. The data of a channel is passed on
 * at once, so a large window costs no memory. It covers 320 Mbit/s at 100 ms.
 */
export const channelWindowBytes: number = 4 * 1_024 * 1_024;
