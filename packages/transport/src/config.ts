/** Limits and timings of a node's connections, for `tuning.connections`. Times are in milliseconds. */
export interface ConnectionTuning {
  /**
   * How long a dial may take, not counting the handshake. If it is too short, distant peers are
   * never reached. Default: 5,000.
   */
  readonly dialTimeoutMs?: number;
  /**
   * How long the handshake may take. A longer timeout lets unknown peers occupy connections for
   * longer. Default: 5,000.
   */
  readonly handshakeTimeoutMs?: number;
  /**
   * The interval between pings on a connection. The two ends take turns. A shorter interval causes
   * more idle traffic. Default: 1,500.
   */
  readonly pingIntervalMs?: number;
  /**
   * How long a peer may be silent before its connection counts as lost. If it is too short, a busy
   * peer looks dead. Default: 5,000.
   */
  readonly silenceMaxMs?: number;
  /**
   * How long a connection without links stays open before the side that dialled closes it. Default:
   * 60,000.
   */
  readonly idleMs?: number;
  /**
   * The maximum number of connections to admitted peers. At the limit, a new connection replaces
   * the connection that has been idle longest, or is refused if none is idle. Default: 1,024.
   */
  readonly connectionsMax?: number;
  /**
   * The maximum number of inbound connections that have not been admitted yet. At the limit, a new
   * connection, or a known peer that finds no room, displaces the oldest connection of the host
   * that has the most. If it is too low, nodes that start together have to retry. Default: 128.
   */
  readonly halfOpenMax?: number;
}

/** The defaults of {@link ConnectionTuning}. */
export const connectionDefaults: Required<ConnectionTuning> = {
  dialTimeoutMs: 5_000,
  handshakeTimeoutMs: 5_000,
  pingIntervalMs: 1_500,
  silenceMaxMs: 5_000,
  idleMs: 60_000,
  connectionsMax: 1_024,
  halfOpenMax: 128,
};

/**
 * Of two peers, the peer with the greater id waits this long for the other to dial, in milliseconds. Too small: peers
 * that dial each other at the same time connect twice. Too large: the links of that peer open late.
 */
export const simultaneousDialMs = 150;

/** The number of channels that may wait for the admission of their peer. More are refused. */
export const waitingChannelsMax = 16;

/**
 * How long a connection must have had no links before a node at `connectionsMax` may replace it, in
 * milliseconds. If it is too short, peers lose the connection that they are about to use. If it is
 * too long, the nodes of a large network have to wait when they start together.
 */
export const spareMs = 1_000;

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

/** Bytes that may wait in a link. A link that needs more is closed as `overloaded`. */
export const linkBacklogBytesMax = 16 * 1024 * 1024;

/** Default of `timeoutMs` in `node.close()`. Kubernetes kills a process 30 seconds after SIGTERM. */
export const nodeCloseMsDefault = 25_000;

/**
 * When each step of `node.close()` must have ended, as a share of `timeoutMs`. A step that hangs still leaves time to
 * those after it, and a step that ends early passes its time on.
 */
export const closeShares = {
  /** The functions of `beforeClose()`. */
  hooks: 0.5,
  /** Running handlers, which are then aborted. */
  work: 0.8,
  /** Workers give their unfinished jobs back. */
  reports: 0.85,
  /** Leadership is handed over, producers send what is left, and the connections close. */
  peers: 0.95,
  all: 1,
} as const;

/** The least time that a closing node gives its storages and sockets, however short its deadline is. */
export const closeStorageMs = 1_000;

/** Time that the other end of a closed link has to receive what was sent. */
export const linkCloseTimeoutMs = 5_000;

/** The delays between attempts to replace a relayed connection with a direct connection. */
export const upgradeBackoff = { firstMs: 2_400, longestMs: 300_000, jitter: 1 / 3 } as const;

/** Limits of the check whether other nodes can dial this node. */
export const reachabilityLimits = {
  /** Peers that are asked. One may be in the same local network, which says nothing of others. */
  asksMax: 4,
  /** Time for an answer, ms: more than a dial takes. */
  answerMs: 10_000,
  /** Peers that this node dials at once because they asked. More are refused. */
  dialsMax: 8,
} as const;

/** Limits of hole punching: direct connections between two nodes that cannot be dialled. */
export const holePunchingLimits = {
  /** Time for one dial with its TLS handshake, ms. A NAT that drops the first packet lets its repetition in after 1 s. */
  dialMs: 3_000,
  /** Dials at most. A NAT that refuses packets needs several, as both must be under way at the same moment. */
  dialsMax: 8,
  /** Time for all dials, ms. Only NATs that give each connection another port need more, and never succeed. */
  totalMs: 7_000,
  /** Peers that this node answers at once. More are refused. */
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
  /** Clients at once, and of one peer. More are refused as `overloaded`. */
  clientsMax: 64,
  clientsPerPeerMax: 8,
  /** Requests of one client in the long run, and at once. More are refused as `busy`. */
  requestsPerSecond: 50,
  requestsBurst: 100,
  /** Requests of one client that are open: followed sections and events, and late answers. */
  openRequestsMax: 64,
  /** Bytes of one message: a whole section fits, or must be read in parts. */
  messageBytesMax: 1_024 * 1_024,
  /** Sections of a node, and actions. */
  sectionsMax: 256,
  /** Events that are kept. Too few: a client that connects late sees little; each has some 200 bytes. */
  eventsMax: 4_096,
  /** Problems that the status of a node has. The oldest are dropped. */
  problemsMax: 64,
  /** Events in one message. */
  eventsAtOnce: 256,
  /** A section is computed at most this often, ms, and takes at most this share of the time. */
  freshMs: 100,
  shareMax: 0.01,
  /** All clients together take at most this share of the time, in the long run; and so much at once, ms. */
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
  /** A client that asks too much is told so after this long, ms: an answer at once would invite more. */
  busyMs: 1_000,
  /** From the opening of a link to the credentials, ms. */
  credentialsTimeoutMs: 5_000,
} as const;

/** Longest time for which an asynchronous rule about peers may be undecided, ms: then the peer is refused. */
export const decidingMsMax = 10_000;

/**
 * How many answers of an asynchronous rule are cached. In a network with more peers than this, the
 * rule is asked again all the time, and the peers are disconnected while it decides.
 */
export const decisionsMax = 65_536;

/** Events about connections that were refused. The metric counts all of them. */
export const refusalEvents = { perSecond: 1, burst: 50 } as const;

/** Reports of faults in a rule about peers, which is asked often: they must not fill the disk. */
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

/** Tickets that a node shows, and bytes of each. A ticket with a certificate chain has some 7 KiB. */
export const ticketLimits = { countMax: 8, bytesMax: 8 * 1024 } as const;

/** Bytes of a control message: room for all tickets, and for a batch of revocations. */
export const controlBytesMax: number = 72 * 1024;

/** Bytes of an encoded network coordinate: room for one with more dimensions. */
export const coordinateBytesMax = 64;

/** Messages of a peer that wait while a rule decides about it. More end the connection. */
export const undecidedMessagesMax = 16;

/**
 * Bans that a node keeps, and revoked tickets: each kind has this many places, so that revoked tickets never stand in
 * the way of a ban. Further ones are refused with an error.
 */
export const revocationsMax = 1_024;

/** How often a peer may change its tickets. Each change makes all services review what they have allowed. */
export const ticketChanges = { perSecond: 4, burst: 64 } as const;

/** Revocations in one message. */
export const revocationsAtOnce = 256;

/** How many discovered peers are remembered until a service listens for them. */
export const discoveredEarlyMax = 16;
