import type { Discovery } from "@mosaik/discovery";
import type { ServiceContext } from "@mosaik/transport";

/** Options of the functions service. */
export interface FunctionsOptions {
  readonly tuning?: FunctionsTuning | undefined;
}

/** Settings of the functions service for experts. All have defaults. */
export interface FunctionsTuning {
  /**
   * How long `close()` of a served function waits for its running calls before it aborts their `signal`. A closing
   * node waits this long for streaming calls, which may never end, and until its own deadline for all other calls.
   * Default: 5,000 ms.
   */
  readonly closeDeadlineMs?: number;
  /** Failures in a row after which a caller prefers other handlers for a while. Default: 5. */
  readonly circuitFailures?: number;
}

/** Options of the circuits that keep calls away from handlers that fail. */
export interface CircuitOptions {
  /** Failures in a row after which a handler is avoided. */
  readonly failures: number;
  /** Time until the next call is tried, milliseconds. Doubles with each one that fails. */
  readonly firstMs: number;
  /** Longest time between two attempts, milliseconds. */
  readonly longestMs: number;
}

/** Ports and settings that the parts of the service share. */
export interface FunctionsEnvironment {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly closeDeadlineMs: number;
  /** The functions that a closing node no longer offers, but still serves to the work that it is finishing. */
  readonly withdrawn: Set<string>;
  readonly circuit: CircuitOptions;
}

/** Defaults of {@link FunctionsTuning}, and how long a handler that fails is avoided. */
export const functionsDefaults = {
  closeDeadlineMs: 5_000,
  circuit: { failures: 5, firstMs: 1_000, longestMs: 30_000 },
} as const;

/**
 * Default time for a call. Longer than a node needs to notice that a connection is lost (5 s), so that
 * calls of idempotent functions still have time for another handler.
 */
export const timeoutMsDefault = 10_000;

/** Longest time for a call with a deadline: what 32 bits hold, 49 days. */
export const timeoutMsMax = 0xffff_fffe;

/** Largest input, output, item or error, bytes as encoded. All nodes must agree on it. */
export const valueBytesMax = 4 * 1024 * 1024;

/** Encoded values of at least this many bytes are freed at once. For smaller ones, that costs more than it saves. */
export const freedValueBytesMin = 32 * 1024;

/** Calls of a node that may be pending; more are rejected with `OVERLOADED`. */
export const pendingCallsMax = 65_536;

/**
 * Bytes of encoded inputs that the pending calls of a node may have, and that the running calls of one served function
 * may have. Without it, the limits on the number of calls would allow many gigabytes.
 */
export const inputBytesMax = 256 * 1024 * 1024;

/** Default of `maxConcurrent`: more calls than a process handles well, few enough for its memory. */
export const maxConcurrentDefault = 16_384;

/** Default of `maxConcurrentPerPeer`: enough to keep a fast link busy, and a quarter of what all callers may have. */
export const maxConcurrentPerPeerDefault = 4_096;

/** Functions that one link may use, so that a peer cannot fill the memory of another. */
export const functionsPerLinkMax = 1_024;

/**
 * Bytes of answers that may wait to be sent to a caller, as many as a link of the transport buffers. Its further calls
 * are refused, and it sends them again once it has read those answers.
 */
export const answersBytesMax = 16 * 1024 * 1024;

/**
 * Time for which the handlers that a call prefers are not compared again, ms. Too short: each call costs as much as
 * there are handlers. Too long: calls notice late that a nearer handler is there.
 */
export const preferenceReviewMs = 1_000;

/**
 * Links that a caller keeps open to the handlers of one function. With more handlers, it uses some of
 * them: each node that calls uses others.
 */
export const openLinksMax = 32;

/** Handlers that a call without an open link dials at once: the first to answer gets it. */
export const dialsAtOnce = 2;

/** Time after which a caller closes a link without calls, milliseconds. As connections of the transport. */
export const idleLinkMs = 60_000;

/** The delays between attempts to open a link to a handler. */
export const linkBackoff = { firstMs: 100, longestMs: 5_000 } as const;

/** Links of callers that a node accepts, and of one peer. A caller needs one, or two while it changes. */
export const callerLinksMax = 4_096;
export const callerLinksPerPeerMax = 8;

/** Time that callers have to receive the last answers of a node that closes, milliseconds. */
export const answersDeadlineMs = 1_000;

/**
 * Bytes of streamed items that may be on their way or wait to be read, for each call and direction; one
 * item more, however large. Enough for 1 GB/s at a round-trip time of 1 ms.
 */
export const itemsWindowBytes = 1024 * 1024;
/**
 * The window of a streamed input once a quarter of `inputBytesMax` is in use, in bytes. The windows of 4,096 calls then fit
 * into the rest.
 */
export const smallItemsWindowBytes = 32 * 1024;
/**
 * Bytes by which the inputs of a served function may exceed their limits. Each call may send one item beyond its window,
 * and a call whose item does not fit even here is ended.
 */
export const inputExcessBytesMax = 64 * 1024 * 1024;
/** Part of the window that an item uses in addition to its bytes. */
export const streamedItemOverheadBytes = 32;

/** Pending calls from which on a link is busy: frames of one turn of the event loop are sent together. */
export const busyCalls = 8;
/** Bytes that small frames are joined to at most: what the transport writes at once. */
export const frameWriteBytesMax = 65_000;
/**
 * Memory that a link allocates for small frames at a time: enough for a hundred calls. An allocation for
 * each frame costs more than its content.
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
 * Pending calls that are searched for passed deadlines in a millisecond, at most. So this takes a few
 * percent of the processor even if thousands of calls expire, each a little later than the one before.
 */
export const searchedCallsPerMs = 1_000;

/** Problems with calls that a function logs; others are only counted in the next one. */
export const loggedCalls = { perSecond: 1, burst: 10 } as const;

/**
 * How long a link waits for a silent peer if no deadline says how long, in milliseconds. Too short: a streaming call
 * is lost when a process blocks. Too long: its reader learns late that a machine has vanished.
 */
export const silenceMaxMs = 60_000;

/** How often a caller that makes calls reads the clock of their handler, in milliseconds. */
export const clockReadIntervalMs = 10_000;

/** The fraction by which the clocks of two machines may drift apart: twice what a cheap crystal does. */
export const clockDriftMax = 0.000_2;

/**
 * Delay of the first reading of a handler's clock, beyond the round-trip time, at which it is read again before the
 * first call, in milliseconds. Handlers get less time than their callers allow, by up to the delay of the reading.
 */
export const clockDelayMaxMs = 100;

/**
 * Generators of a function that may still be waiting after their streaming calls have ended. With more, the function
 * refuses calls: each generator holds memory, and callers could start any number of them.
 */
export const abandonedMax = 10_000;

/** Time after the end of a streaming call at which a generator that has not ended is reported, in milliseconds. */
export const abandonedReportMs = 10_000;
