/**
 * A `ReadableStream` of what an iterator yields. It asks for an item only when it is read, so that backpressure
 * reaches the iterator. Canceling it ends the iteration.
 */
export function readableOf<Item>(iterator: AsyncIterator<Item>): ReadableStream<Item> {
  return new ReadableStream<Item>(
    {
      pull: async (controller) => {
        const { done, value } = await iterator.next();
        if (done === true) controller.close();
        else controller.enqueue(value);
      },
      cancel: async () => {
        await iterator.return?.();
      },
    },
    { highWaterMark: 0 },
  );
}

/**
 * A `WritableStream` that passes items to `write` one at a time, and calls `close` when it ends.
 */
export function writableOf<Item>(
  write: (item: Item, options: { readonly signal: AbortSignal }) => Promise<void>,
  close: () => Promise<void>,
): WritableStream<Item> {
  return new WritableStream<Item>({
    write: (item, { signal }) => write(item, { signal }), // an abort ends a send that waits
    close,
  });
}
