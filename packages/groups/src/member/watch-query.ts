import type { ChangeStream } from "@mosaik/primitives";
import { changeStream } from "@mosaik/primitives/internal";
import type { QueryResult } from "../groups.ts";
import { copyPlain } from "../machine/plain-state/copy.ts";
import { findDifference } from "../machine/plain-state/difference.ts";

interface WatchedQuery<Answer> {
  readonly ask: (signal: AbortSignal) => Promise<QueryResult<Answer>>;
  /** Waits until the state is no longer the state that gave the last answer, at `position`. */
  readonly changed: (position: number, signal: AbortSignal) => PromiseLike<void>;
  /** Makes a controller abort when `ended` aborts or the group closes. */
  readonly link: (stop: AbortController, ended: AbortSignal) => Disposable;
  readonly signal: AbortSignal | undefined;
}

/** Yields the answer of a query, and again whenever it differs. It asks only while its reader waits. */
export function watchQuery<Answer>({
  ask,
  changed,
  link,
  signal: callerSignal,
}: WatchedQuery<Answer>): ChangeStream<QueryResult<Answer>> {
  const stop = new AbortController();
  const { signal } = stop;

  async function* answers(ended: AbortSignal): AsyncGenerator<QueryResult<Answer>, void> {
    using _linked = link(stop, ended);
    let last: { readonly value: Answer } | undefined;
    try {
      for (;;) {
        const answer = await ask(signal);
        signal.throwIfAborted();
        const { value, position } = answer;
        if (last === undefined || findDifference(last, { value }) !== undefined) {
          last = copyPlain({ value }, "answer"); // the reader may change its own copy
          yield answer;
        }
        await changed(position, signal);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  return changeStream(answers, callerSignal);
}
