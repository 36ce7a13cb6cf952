// The errors with which a handler tells its worker what to do. They mean the same in a queue, an event log and a stream.
import { checkDate, checkDuration } from "./error.ts";
import { checkOptions, type OptionNames } from "./options.ts";

/** The longest postponement, in milliseconds. A later time means "never" just as well, and may not fit into storage. */
const postponementMsMax = 100 * 365 * 86_400_000;

/**
 * Throw this error from a handler or a step if retrying cannot help. The job, event or item then becomes a
 * dead letter at once, and a step fails without further attempts. A stream stores nothing, so its worker
 * passes the item to `onDeadLetter`, and keeps retrying it if that option is missing.
 *
 * @example
 * ```ts
 * const mails = await node.open(defineQueue("mails", { schema: z.string() }));
 * mails.work((to) => {
 *   if (!to.includes("@")) throw new PermanentError(`${to} is not an email address`);
 *   console.log(`sending to ${to}`);
 * });
 * ```
 */
export class PermanentError extends Error {
  /** Identifies the class across threads, even after a minifier has renamed it. */
  static override readonly name: string = "PermanentError";
  override name = "PermanentError";
}

/** Whether a thrown value is a {@link PermanentError}, which may come from another copy of this package. */
export function isPermanent(thrown: unknown): thrown is Error {
  try {
    return (
      thrown instanceof PermanentError || (isError(thrown) && thrown.name === "PermanentError")
    );
  } catch {
    return false; // a proxy or a getter that throws
  }
}

/** Options of {@link RetryLaterError}. Pass either `delayMs` or `at`. */
export interface RetryLaterOptions extends ErrorOptions {
  /** How long to wait before the next attempt, in milliseconds. */
  readonly delayMs?: number | undefined;
  /** When the next attempt may begin, by the clocks of the data nodes, or in a stream by the worker's clock. */
  readonly at?: Date | undefined;
  /**
   * If true, no job of the queue starts until then, on any worker. Jobs that workers already have
   * continue. `queue.resume()` ends the pause early. It has no effect in a stream. Default: false.
   */
  readonly pauseQueue?: boolean | undefined;
}

const retryLaterOptions: OptionNames<RetryLaterOptions> = {
  delayMs: true,
  at: true,
  pauseQueue: "boolean",
  cause: true,
};

/**
 * Throw this error from a handler or a step that was told to wait, for example by an HTTP 429. It
 * runs again at the time that you name. This costs no attempt, and counts as no failure.
 *
 * A job keeps its place in the queue. After 1,000 postponements, each further one counts as a failed
 * attempt, so a job that is postponed again and again still ends. In a stream, the handler waits for at
 * least 100 ms with its items, and takes no others meanwhile. No other worker can take over, so throw it
 * there only for a limit that all workers share. For one worker's trouble, such as a refused
 * connection, throw an ordinary error.
 *
 * @throws `TypeError` or `RangeError` from the constructor, unless it gets either a valid `delayMs`
 * or a valid `at`.
 * @example
 * ```ts
 * const hooks = await node.open(defineQueue("hooks", { schema: z.url() }));
 * hooks.work(async (url, { signal }) => {
 *   const response = await fetch(url, { method: "POST", signal });
 *   if (response.status !== 429) return response.status;
 *   const seconds = Number(response.headers.get("retry-after")) || 60;
 *   throw new RetryLaterError("too many requests", { delayMs: seconds * 1_000 });
 * });
 * ```
 */
export class RetryLaterError extends Error {
  /** Identifies the class across threads, even after a minifier has renamed it. */
  static override readonly name: string = "RetryLaterError";
  override name = "RetryLaterError";
  /** The requested delay in milliseconds, or `undefined` if `at` was given. */
  readonly delayMs: number | undefined;
  /** The requested time, or `undefined` if `delayMs` was given. */
  readonly at: Date | undefined;
  /** Whether the whole queue waits. */
  readonly pauseQueue: boolean;

  constructor(message: string, options: RetryLaterOptions) {
    super(message, options);
    checkOptions("RetryLaterError", options, retryLaterOptions);
    if (options?.delayMs === undefined && options?.at === undefined) {
      throw new TypeError("a RetryLaterError needs delayMs or at");
    }
    checkDueTime(options);
    this.delayMs = options.delayMs;
    this.at = options.at;
    this.pauseQueue = options.pauseQueue ?? false;
  }
}

/** What a {@link RetryLaterError} asks for. */
export interface Postponement {
  /** How long to wait from now, in whole milliseconds. */
  readonly delayMs: number;
  readonly pausesQueue: boolean;
}

/**
 * What a thrown {@link RetryLaterError} asks for; `undefined` for anything else. The error may come from another copy of
 * this package.
 */
export function requestedPostponement(thrown: unknown, wallMs: number): Postponement | undefined {
  try {
    const isRetryLater =
      thrown instanceof RetryLaterError || (isError(thrown) && thrown.name === "RetryLaterError");
    if (!isRetryLater) return undefined;
    const { delayMs, at, pauseQueue } = thrown as RetryLaterError; // only its name says so, and so the result is checked
    const ms = Math.ceil(delayMs ?? Number(at) - wallMs);
    if (Number.isNaN(ms)) return undefined;
    return {
      delayMs: Math.min(Math.max(0, ms), postponementMsMax),
      pausesQueue: pauseQueue === true,
    };
  } catch {
    return undefined; // a proxy or a getter that throws
  }
}

/**
 * Checks when something is due.
 *
 * @throws `TypeError` or `RangeError` if both `delayMs` and `at` are given, or if either is
 * invalid.
 */
export function checkDueTime({ delayMs, at }: Pick<RetryLaterOptions, "delayMs" | "at">): void {
  if (delayMs !== undefined) {
    checkDuration(
      "delayMs",
      delayMs,
      'pass a time as at, such as at: new Date("9999-01-01") for never',
    );
    if (!Number.isFinite(delayMs))
      throw new RangeError(`delayMs must be a finite number, got ${delayMs}`);
  }
  if (at === undefined) return;
  checkDate("at", at);
  if (delayMs !== undefined) throw new TypeError("pass delayMs or at, but not both");
}

/** Also true for an error from another realm, such as a context of `node:vm` or a test of jest. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}
