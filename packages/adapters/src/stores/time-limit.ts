import {
  abortable,
  type Clock,
  checkInteger,
  Deadline,
  MosaikError,
  outside,
  type WaitOptions,
} from "mosaik/internal/adapters";

/** What a call of a store does. A write that is late may still be applied, so it must not look retryable. */
export type StoreAccess = "read" | "write";

/**
 * Runs one call of a store. The work passes `wait` to each of its reads and writes. A cache or a rate limit is no part of
 * a transaction, so the callback of one may wait for the work.
 */
export type TimeLimit = <Result>(
  access: StoreAccess,
  work: (wait: WaitOptions) => Promise<Result>,
) => Promise<Result>;

/**
 * The option `timeoutMs` of a store. An application that can do without its cache or its rate limit should not make each
 * request wait for the ten seconds after which the data nodes count as unavailable.
 *
 * @param name - the name of the store's map, for the error message.
 * @throws `RangeError` unless `timeoutMs` is a positive integer or `undefined`.
 */
export function createTimeLimit(
  clock: Clock,
  name: string,
  timeoutMs: number | undefined,
): TimeLimit {
  if (timeoutMs === undefined) return (_access, work) => outside(() => work({}));
  checkInteger("timeoutMs", timeoutMs, 1);
  const late = `the data nodes did not answer a request for "${name}" within the store's timeoutMs of ${timeoutMs}`;
  const reasons = {
    read: () => new MosaikError("TIMEOUT", late, { detail: "no-effect" }),
    write: () =>
      new MosaikError("UNKNOWN_OUTCOME", `${late}, so the write may or may not be applied`),
  };
  return async (access, work) => {
    using deadline = new Deadline(clock, timeoutMs, { reason: reasons[access] });
    const { signal } = deadline;
    // The work may be waiting for the map to open. All calls share that, so it cannot take the signal of one of them.
    return await abortable(
      outside(() => work({ signal })),
      signal,
    );
  };
}
