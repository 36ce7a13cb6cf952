import { type ChangeStream, condition, type Watch } from "@mosaik/primitives";
import { changeStream } from "@mosaik/primitives/internal";
import type { QueryResult } from "../../groups.ts";
import type { SharedAnswer, SharedQuery } from "./shared-queries.ts";

interface WatchedQuery {
  readonly join: (ended: AbortSignal) => SharedQuery;
  readonly ask: (query: SharedQuery, signal: AbortSignal) => Promise<QueryResult<SharedAnswer>>;
  /** It changes whenever the state does. */
  readonly status: Watch<unknown>;
  /** True if `ask` would fail, or give another answer than `last`. */
  readonly hasChanged: (query: SharedQuery, last: SharedAnswer) => boolean;
  /** Makes a controller abort when `ended` aborts or the group closes. */
  readonly link: (stop: AbortController, ended: AbortSignal) => Disposable;
  readonly signal: AbortSignal | undefined;
}

/** Yields the answer of a query, and again whenever it differs. It asks only while its reader waits. */
export function watchQuery({
  join,
  ask,
  status,
  hasChanged,
  link,
  signal: callerSignal,
}: WatchedQuery): ChangeStream<QueryResult<unknown>> {
  const stop = new AbortController();
  const { signal } = stop;
  const batches = betweenBatches(status);

  async function* answers(ended: AbortSignal): AsyncGenerator<QueryResult<unknown>, void> {
    using _linked = link(stop, ended);
    const query = join(signal);
    const changed = (since: SharedAnswer) =>
      condition(batches, () => signal.aborted || hasChanged(query, since), { signal });
    let last: SharedAnswer | undefined;
    try {
      for (;;) {
        const result = await ask(query, signal);
        signal.throwIfAborted();
        const answer = result.value;
        const isNew = last === undefined || answer.differsFrom(last);
        last = answer;
        if (isNew) yield { ...result, value: answer.copy() };
        await changed(answer);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  return changeStream(answers, callerSignal);
}

/** Puts notifications off by a microtask, because the status can change in the middle of a batch of commands. */
function betweenBatches(status: Watch<unknown>): Watch<unknown> {
  return {
    get value() {
      return status.value;
    },
    changes: (options) => status.changes(options),
    subscribe: (listener, onClose) =>
      status.subscribe(
        (value) => void Promise.resolve(value).then(listener),
        () => void Promise.resolve().then(onClose),
      ),
  };
}
