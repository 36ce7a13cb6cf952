/** The defaults of `limits`. */
export const limitDefaults = {
  /** The largest body of a request, in bytes. It is twice the largest value of a map or a job, which leaves room for base64. */
  bodyBytes: 1_024 * 1_024,
  /** The requests that may be in progress. With the largest bodies they hold 1 GiB. */
  requests: 1_024,
  /** The event streams and waits for jobs that may be open. They are counted apart, so that they cannot starve other requests. */
  streams: 1_024,
} as const;

/** The defaults of `idempotency`. A day outlasts an outage and the retries after it. */
export const idempotencyDefaults = {
  name: "gateway.idempotency",
  space: undefined,
  ttlMs: 86_400_000,
} as const;
/** The longest idempotency key, in characters. */
export const idempotencyKeyLengthMax = 255;
/** The largest response that is kept for a retry, in bytes. With its record it must fit into one transaction. */
export const keptResponseBytesMax: number = 480 * 1_024;
/** How long after a call's deadline its gateway may still store the response, in milliseconds. A write gives up after 10 seconds. */
export const storeGraceMs = 15_000;

/** The shortest token, in characters. Shorter ones could be guessed. */
export const tokenLengthMin = 16;

/** The deadline of a call, and the longest that a client may ask for, in milliseconds. */
export const callTimeoutMs = { default: 10_000, max: 300_000 } as const;
/** How long a request waits for the result of a job, in milliseconds. Proxies often end a silent request after 30 or 60 seconds. */
export const resultWaitMs = { default: 25_000, max: 300_000 } as const;
/** How long `close()` waits for requests, in milliseconds. Kubernetes kills a process after 30 seconds, and the node must close too. */
export const drainTimeoutMsDefault = 20_000;

/** The most events that one request appends to an event log. They share a transaction. */
export const batchEventsMax = 1_000;

/** The entries in one page of a map, or the events in one page of an event log. */
export const pageEntries = { default: 100, max: 1_000 } as const;
/** A page ends early once its JSON has this many characters. */
export const pageLengthMax: number = 1_024 * 1_024;

/** The interval of comments in an idle event stream, in milliseconds. They keep proxies from closing it. */
export const heartbeatMs = 15_000;
/** What one producer may have in flight to one HTTP client, in bytes. It is small because there may be a thousand clients. */
export const streamWindowBytes: number = 256 * 1_024;

/** The most fields that a problem lists. */
export const fieldErrorsMax = 8;
/** The longest text about one field, in characters. Schema libraries quote the value, which may be huge. */
export const fieldTextLengthMax = 200;
/** The most digits of a bigint. Parsing a megabyte of digits would block the process. */
export const bigintDigitsMax = 1_000;
