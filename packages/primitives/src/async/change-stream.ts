import { onAbort } from "./cleanup.ts";

/**
 * An async iterator that is already subscribed, so it also yields what happens before your loop
 * begins. Leaving the loop or disposing of the iterator ends the subscription.
 */
export interface ChangeStream<Item> extends AsyncIterableIterator<Item>, Disposable {
  /** Ends the subscription. A `for await` loop calls this when you leave it. */
  return(): Promise<IteratorResult<Item>>;
}

const done = { done: true, value: undefined } as const;

/**
 * Makes an endless iterator end at once and without an error when `signal` aborts or its reader leaves. A generator
 * alone would notice that only after its next item, and not at all if it had never been started.
 *
 * @param open - Is called at once. Its argument aborts when the iteration has ended for any reason. The iterator must
 * then stop waiting, and whatever it still yields or throws is ignored.
 * @param takeReady - Takes the next item if that needs no waiting, which saves the promises of the iterator. It is not
 * called while the iterator has a pending read.
 */
export function changeStream<Item>(
  open: (ended: AbortSignal) => AsyncIterator<Item, unknown>,
  signal?: AbortSignal,
  takeReady?: () => Item | undefined,
): ChangeStream<Item> {
  const ended = new AbortController();
  const items = open(ended.signal);
  /** The pending calls of `next()`. An iterator answers them in order. */
  const reads: PromiseWithResolvers<IteratorResult<Item>>[] = [];
  const end = (): void => ended.abort();
  const answer = (result: IteratorResult<Item>): void => {
    if (result.done) end();
    else reads.shift()?.resolve(result);
  };
  const fail = (error: unknown): void => {
    reads.shift()?.reject(error);
    end();
  };
  const aborting = onAbort(signal, end);
  onAbort(ended.signal, () => {
    aborting[Symbol.dispose]();
    // This runs the `finally` blocks of a generator that rests at a `yield`.
    items.return?.().catch(fail);
    for (const read of reads.splice(0)) read.resolve(done);
  });

  const stream: ChangeStream<Item> = {
    next: () => {
      if (ended.signal.aborted) return Promise.resolve(done);
      try {
        const value = reads.length === 0 ? takeReady?.() : undefined;
        if (value !== undefined) return Promise.resolve({ done: false, value });
      } catch (error) {
        end();
        return Promise.reject(error);
      }
      const read = Promise.withResolvers<IteratorResult<Item>>();
      reads.push(read);
      items.next().then(answer, fail);
      return read.promise;
    },
    return: async () => {
      end();
      return done;
    },
    [Symbol.asyncIterator]: () => stream,
    [Symbol.dispose]: end,
  };
  return stream;
}
