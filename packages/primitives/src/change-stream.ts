/**
 * An async iterator that is already subscribed, so it also yields what happens before your loop
 * begins. Leaving the loop or disposing of the iterator ends the subscription.
 */
export interface ChangeStream<Item> extends AsyncIterableIterator<Item>, Disposable {
  /** Ends the subscription. A `for await` loop calls this when you leave it. */
  return(): Promise<IteratorResult<Item>>;
}

/**
 * Wraps a generator so that `stop` runs as soon as the caller gives up. A generator alone would notice that only after
 * its next item, and not at all if it had never been started.
 */
export function changeStream<Item>(
  items: AsyncGenerator<Item, void>,
  stop: () => void,
): ChangeStream<Item> {
  const iterator: ChangeStream<Item> = {
    next: () => items.next(),
    return: () => {
      stop();
      return items.return();
    },
    [Symbol.asyncIterator]: () => iterator,
    [Symbol.dispose]: stop,
  };
  return iterator;
}
