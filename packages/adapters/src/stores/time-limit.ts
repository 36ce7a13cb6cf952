import { type Clock, MosaikError } from "@mosaik/primitives";
import { abortable, checkInteger, Deadline } from "@mosaik/primitives/internal";
import type { WaitOptions } from "@mosaik/store";

/** Runs one call of a store. The work passes `wait` to each of its reads and writes. */
export type TimeLimit = <Result>(work: (wait: WaitOptions) => Promise<Result>) => Promise<Result>;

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
  if (timeoutMs === undefined) return (work) => work({});
  checkInteger("timeoutMs", timeoutMs, 1);
  const reason = () =>
    new MosaikError(
      "TIMEOUT",
      `the data nodes did not answer a request for "${name}" within the store's timeoutMs of ${timeoutMs}; a write may still be applied`,
    );
  return async (work) => {
    using deadline = new Deadline(clock, timeoutMs, { reason });
    const { signal } = deadline;
    // The work may be waiting for the map to open. All calls share that, so it cannot take the signal of one of them.
    return await abortable(work({ signal }), signal);
  };
}
