import { expect, test } from "vitest";
import type { KeyspaceClient } from "../../../client/client.ts";
import type { ChangeListener } from "../../../client/subscriptions.ts";
import type { Change } from "../../../engine/wire.ts";
import { Feed } from "./feed.ts";

// Over one healthy link, pages and changes arrive in the order of their versions. After a change of data node, or if
// a link was full, either may overtake the other. These tests choose the order.

const entry = (version: number) => ({ value: new Uint8Array(), version, expiresAt: 0 });
const put = (key: string, version: number): Change => ({
  kind: "put",
  key,
  version,
  entry: entry(version),
});

function startFeed() {
  let listener: ChangeListener | undefined;
  let answer: ((page: unknown) => void) | undefined;
  const client = {
    context: { clock: { monotonic: () => 0 } },
    at: () => ({
      time: () => ({ now: 0 }),
      requestStatus: () => {},
    }),
    read: () =>
      new Promise((resolve) => {
        answer = resolve;
      }),
    subscribe: (_collection: unknown, _options: unknown, given: ChangeListener) => {
      listener = given;
      return { [Symbol.dispose]: () => {} };
    },
  } as unknown as KeyspaceClient;
  const feed = Feed.join(
    client,
    { name: "map", kind: "map", codec: "", space: "default" },
    {},
    { needsCopy: true },
  );
  listener?.changes([], 1);
  return {
    change: (change: Change) => listener?.changes([change], change.version),
    resync: (version: number) => listener?.resync(version),
    /** Answers the pending read with a last page, which has the version of each key. */
    page: async (version: number, versions: Record<string, number>) => {
      const entries = Object.entries(versions).map(([key, of]) => [key, entry(of)]);
      answer?.({ output: { entries, isLast: true }, point: { version } });
      for (let turn = 0; turn < 10; turn++) await Promise.resolve();
    },
    shown: () => feed.table && [...feed.table.scan({})].map(([key, { version }]) => key + version),
  };
}

test("a copy is not shown until its changes have caught up with its pages", async () => {
  const { change, page, shown } = startFeed();
  await page(3, { a: 2, b: 3 });
  change(put("a", 2));
  expect(shown()).toBeUndefined();
  change(put("b", 3));
  expect(shown()).toEqual(["a2", "b3"]);
});

test("a late page does not undo changes", async () => {
  const { change, page, shown } = startFeed();
  change(put("a", 2));
  change({ kind: "deleted", key: "b", version: 3 });
  await page(1, { a: 1, b: 1, c: 1 });
  expect(shown()).toEqual(["a2", "c1"]);
});

test("a late page does not undo a clear", async () => {
  const { change, page, shown } = startFeed();
  change({ kind: "cleared", version: 2 });
  change(put("b", 3));
  await page(1, { a: 1 });
  expect(shown()).toEqual(["b3"]);
});

test("after a resync the old copy is shown unchanged until the new copy is complete", async () => {
  const { change, resync, page, shown } = startFeed();
  await page(1, { a: 1 });
  resync(7);
  change(put("c", 8));
  expect(shown()).toEqual(["a1"]);
  await page(7, { b: 5 });
  expect(shown()).toEqual(["b5", "c8"]);
});
