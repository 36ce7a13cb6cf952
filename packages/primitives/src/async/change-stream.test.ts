import { expect, it } from "vitest";
import { changeStream } from "./change-stream.ts";

const done = { done: true, value: undefined };

it("pending reads get the items in order, then the failure, then the end", async () => {
  const error = new Error("broken");
  const items = changeStream(async function* () {
    yield 1;
    throw error;
  });
  const reads = [items.next(), items.next().catch((thrown) => thrown), items.next()];
  expect(await Promise.all(reads)).toEqual([{ done: false, value: 1 }, error, done]);
});

it("ready items overtake no pending read, and their failure ends the stream", async () => {
  const error = new Error("broken");
  const page = (function* (): Generator<number, undefined> {
    yield* [1, 2, 3];
    throw error;
  })();
  let ready: typeof page | undefined;
  async function* open() {
    ready = page;
    await Promise.resolve();
    yield* page;
    yield 4;
  }
  const items = changeStream(open, undefined, () => ready?.next().value);
  const reads = [...(await Promise.all([items.next(), items.next()])), await items.next()];
  expect(reads.map(({ value }) => value)).toEqual([1, 2, 3]);
  await expect(items.next()).rejects.toBe(error);
  expect(await items.next()).toEqual(done);
});

it("it ends even if its generator never stops waiting", async () => {
  const items = changeStream(async function* () {
    yield await new Promise(() => {});
  });
  expect(await Promise.all([items.next(), items.return()])).toEqual([done, done]);
});

it("an abort releases a generator whose reader never comes back", async () => {
  const stop = new AbortController();
  const released = Promise.withResolvers<boolean>();
  const items = changeStream(async function* (ended) {
    try {
      yield 1;
    } finally {
      released.resolve(ended.aborted);
    }
  }, stop.signal);
  await items.next();
  stop.abort();
  expect(await released.promise).toBe(true);
});
