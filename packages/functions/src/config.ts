import type { Discovery } from "@mosaik/discovery";
import type { CircuitOptions } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";

/** Options of the functions service. */
export interface FunctionsOptions {
  /** Advanced settings. The defaults suit most applications. */
  readonly tuning?: FunctionsTuning | undefined;
}

/** Advanced settings of the functions service. */
export interface FunctionsTuning {
  /**
   * How long {@link ServedFunction.close} waits for running calls before it aborts their `signal`,
   * in milliseconds. A closing node waits this long for streaming calls without a deadline, which
   * may never end, and until its own deadline for all other calls. Default: 5,000.
   */
  readonly closeTimeoutMs?: number;
  /**
   * The number of consecutive failures after which a caller's circuit breaker avoids a handler for
   * a while. Default: 5.
   * @internal
   */
  readonly circuitFailures?: number;
}

/** Ports and settings that the parts of the service share. */
export interface FunctionsEnvironment {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly closeTimeoutMs: number;
  /** The functions that a closing node no longer offers, but still serves to the work that it is finishing. */
  readonly withdrawn: Set<string>;
  readonly circuit: CircuitOptions;
}

/** Defaults of {@link FunctionsTuning}, and how long a handler that fails is avoided. */
export const functionsDefaults = {
  closeTimeoutMs: 5_000,
  circuit: { failures: 5, firstMs: 1_000, longestMs: 30_000 },
} as const;

/**
 * The default timeout of a call, in milliseconds. It is longer than a node needs to notice a lost
 * connection (5 s), so that an idempotent call still has time to try another handler.
 */
export const timeoutMsDefault = 10_000;

/**
 * The longest finite timeout of a call, in milliseconds. It has to fit into 32 bits, which is 49
 * days.
 */
export const timeoutMsMax = 0xffff_fffe;

/** The largest encoded input, output, item or error, in bytes. All nodes must agree on it. */
export const valueBytesMax = 4 * 1024 * 1024;

/**
 * Encoded values of at least this many bytes are freed at once. For smaller values, that costs more
 * than it saves.
 */
export const freedValueBytesMin = 32 * 1024;

/** The maximum number of pending calls of a node. Further calls are rejected with `OVERLOADED`. */
export const pendingCallsMax = 65_536;

/**
 * The maximum size of the encoded inputs of a node's pending calls, and of the running calls of one
 * served function, in bytes. Without this limit, the limits on the number of calls would allow many
 * gigabytes.
 */
export const inputBytesMax = 256 * 1024 * 1024;

/** How an overloaded function limits the calls that it starts. Shares are those of the timeout that its calls miss. */
export const overload = {
  /** The number of calls in a moving average. Eleven misses in a row begin the limit. */
  recentCalls: 16,
  /** The answer of a call that has used less of its timeout is taken to leave in time, which saves measuring it. */
  promptShare: 1 / 4,
  /** The work that starts at once whatever the deadlines are. A long queue starts two bursts at a time. */
  burstShare: 1 / 6,
  /** The time that is left for errors in the estimate of when a call ends. */
  spareShare: 1 / 8,
  /** The time between two rounds of starts. */
  roundShare: 1 / 30,
  /** Shorter timeouts count as this many milliseconds, because timers are too coarse for their shares. */
  timeoutMsMin: 100,
  /** After this many rounds with a short queue, which take two timeouts, the limit ends. */
  calmRounds: 60,
} as const;

/** For this share of its timeout, a call looks for a handler that can start it at once. Then it waits at one of them. */
export const busySearchShare = 1 / 4;

/** Default of `maxConcurrent`: more calls than a process handles well, few enough for its memory. */
export const maxConcurrentDefault = 16_384;

/** Default of `maxConcurrentPerPeer`: enough to keep a fast link busy, and a quarter of what all callers may have. */
export const maxConcurrentPerPeerDefault = 4_096;

/**
 * The maximum number of functions that have a number on one link, so that a peer cannot fill another node's
 * memory.
 */
export const functionsPerLinkMax = 1_024;

/**
 * How many bytes of answers may wait to be sent to a caller, which is as much as a link of the
 * transport buffers. Further calls from that caller are refused, and it sends them again once it
 * has read those answers.
 */
export const answersBytesMax = 16 * 1024 * 1024;

/**
 * How long a choice of preferred handlers is reused, in milliseconds. If it were shorter, each call
 * would pay for comparing all handlers. If it were longer, calls would be slow to notice a nearer
 * handler.
 */
export const preferenceReviewMs = 1_000;

/**
 * The maximum number of links that a caller keeps open to the handlers of one function. If there
 * are more handlers, each caller uses a different subset.
 */
export const openLinksMax = 32;

/**
 * How many handlers a call dials at once if it has no open link. The first handler to answer gets
 * the call.
 */
export const dialsAtOnce = 2;

/** How long a caller keeps a link without calls open, in milliseconds. */
export const idleLinkMs = 60_000;

/** The delays between attempts to open a link to a handler. */
export const linkBackoff = { firstMs: 100, longestMs: 5_000 } as const;

/**
 * How many links a node accepts from all callers, and from a single peer. A caller needs one link,
 * or two while it replaces it.
 */
export const callerLinksMax = 4_096;
export const callerLinksPerPeerMax = 8;

/** How long a closing node waits for its callers while their last answers make no progress, in milliseconds. */
export const answersDeadlineMs = 1_000;

/**
 * How many bytes of streamed items may be in flight or unread at first, for each call and direction. One
 * further item of any size is allowed. This is enough for 1 GB/s at a round-trip time of 1 ms.
 */
export const itemsWindowBytes = 1024 * 1024;
/**
 * The window of a streamed output grows to this many bytes, as a stream has by default, while its link has room. On a full
 * link it does not, because the answers to the caller's other calls wait behind the items. A caller closes the link at more, so
 * a larger window needs a new version of the protocol.
 */
export const outputWindowBytesMax = 4 * 1024 * 1024;
/**
 * The window of a streamed input once a quarter of `inputBytesMax` is in use, in bytes. The windows of 4,096 calls then fit
 * into the rest.
 */
export const smallItemsWindowBytes = 32 * 1024;
/**
 * By how many bytes the inputs of a served function may exceed their limits. Each call may send one
 * item beyond its window. A call whose item does not fit even into this excess is ended.
 */
export const inputExcessBytesMax = 64 * 1024 * 1024;

/**
 * With this many pending calls a link counts as busy, and sends the frames of one turn of the event
 * loop together.
 */
export const busyCalls = 8;
/**
 * The largest write that small frames are joined into, in bytes. It is what the transport writes at
 * once.
 */
export const frameWriteBytesMax = 65_000;
/**
 * How much memory a link allocates for small frames at a time, which is enough for a hundred calls.
 * Allocating for each frame would cost more than encoding it.
 */
export const frameMemoryBytes = 16 * 1024;
/**
 * The buffers that are reused for frames above `frameWriteBytesMax`, about 8 MiB in all. Each has room for a power of
 * two and for the fields around it. New memory for each frame would cause full garbage collections.
 */
export const largeFrameSizes = [
  { bytes: (64 + 4) * 1024, freeMax: 64 },
  { bytes: (128 + 4) * 1024, freeMax: 16 },
  { bytes: (256 + 4) * 1024, freeMax: 8 },
] as const;

/**
 * The maximum number of pending calls that are checked for expiry per millisecond. This keeps the
 * search to a few percent of the processor, even if thousands of calls expire one shortly after
 * another.
 */
export const searchedCallsPerMs = 1_000;

/**
 * The rate at which a function logs problems with its calls. Further problems are only counted in
 * the next log line.
 */
export const loggedCalls = { perSecond: 1, burst: 10 } as const;

/** How many handlers may die or fall silent with one idempotent call. Its input may be the cause, and must not take down a fleet. */
export const casualtiesMax = 2;

/**
 * How long an idempotent call waits before it is repeated after a lost connection, in milliseconds. One fault often
 * ends several connections, and must have reached all of them, or it would count as two casualties.
 */
export const repeatPauseMs = 250;

/** The largest share of a call's remaining time that such a pause may take. */
export const repeatPauseShareMax = 1 / 4;

/**
 * How long a streaming call must have lasted to count as a success before its end, in milliseconds. A subscription
 * may never end, but a broken handler may send a header before it throws.
 */
export const streamSuccessMs = 10_000;

/**
 * How long a link waits for a silent peer if the call has no deadline, in milliseconds. If it were
 * shorter, a streaming call would be lost when a process blocks. If it were longer, its reader
 * would be slow to learn that a machine has vanished.
 */
export const silenceMaxMs = 60_000;

/** How often a caller that makes calls reads the clock of their handler, in milliseconds. */
export const clockReadIntervalMs = 10_000;

/**
 * The fraction by which the clocks of two machines may drift apart. It is twice the drift of a
 * cheap crystal.
 */
export const clockDriftMax = 0.000_2;

/**
 * If the first reading of a handler's clock is delayed by more than this beyond the round-trip
 * time, the clock is read again before the first call. In milliseconds. The delay of a reading is
 * time that handlers lose from every deadline.
 */
export const clockDelayMaxMs = 100;

/**
 * How many generators of a function may still be waiting after their streaming calls have ended.
 * Beyond this, the function refuses calls, because each generator holds memory and callers could
 * start any number of them.
 */
export const abandonedMax = 10_000;

/** Time after the end of a streaming call at which a generator that has not ended is reported, in milliseconds. */
export const abandonedReportMs = 10_000;

/** How often waiting calls check whether every seed has refused a node that has not joined yet, in milliseconds. */
export const seedCheckMs = 250;

/** How long a call waits before it asks a handler again that offers its function but said `not-found`, in milliseconds. */
export const askAgainMs = 1_000;

/**
 * How long calls keep waiting at a leader after its successor has become known, beyond one round trip, in milliseconds.
 * News of the successor takes another path, and can overtake the old leader's word that it finishes its calls.
 */
export const successorGraceMs = 100;
