// A client sends parts and asks for pages without waiting, and the data nodes of the other release must keep them in order.
import { deepStrictEqual, ok, strictEqual } from "node:assert";
import { join } from "node:path";
import {
  defineEventLog,
  defineFunction,
  defineMap,
  defineQueue,
  defineStream,
  defineView,
  isMosaikError,
  itemsOf,
} from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Cast, Stage } from "../stage.ts";

const Item = z.object({ number: z.number(), text: z.string() });
type Item = z.infer<typeof Item>;

const Entries = defineMap("entries", { schema: Item });
const Jobs = defineQueue("jobs", { schema: Item });
const Events = defineEventLog("events", { schema: Item });
const Count = defineView("count", {
  from: Events,
  key: () => "all",
  initial: () => 0,
  reduce: (count) => count + 1,
});
const Feed = defineStream("feed", { schema: Item });
const Recorded = defineEventLog("recorded", { schema: Item, duplicateWindowMs: 0 });
const Overflow = defineMap("overflow", { schema: Item });
const Download = defineFunction("download", { output: itemsOf(Item) });

/** With 2 kB each, they are more than any window holds. */
const itemCount = 3_000;
/** It has room for the four collections of `itemCount` items, and for a beginning of the overflow. */
const quotaBytes = 40e6;

export function title({ one, other }: Cast): string {
  return `a client of ${one.name} writes, reads and records megabytes on a data node of ${other.name}`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  const dataNode = await stage.start(other, {
    dir: join(stage.folder, "data"),
    founders: 1,
    quotaBytes,
  });
  const client = await stage.start(one);
  await client.run(writeAll);
  await client.run(readAll);
  await dataNode.run(readAll);
  await client.run(scanAndWriteAhead);

  // The two recorders are of different releases.
  await client.run(startRecorder);
  await dataNode.run(startRecorder);
  await client.run(sendAndFollow);

  await dataNode.run(serveDownload);
  await client.run(download);
  await client.run(overflow);
}

export async function writeAll({ node, signal }: ProgramContext): Promise<void> {
  const values = items().map((value) => ({ value }));
  await (await node.open(Entries)).setMany(items().map(entryOf), { signal });
  await (await node.open(Jobs)).addMany(values, { signal });
  await (await node.open(Events)).appendMany(values, { signal });
}

export async function readAll({ node, signal }: ProgramContext): Promise<void> {
  const entries = await node.open(Entries);
  await expectItems("the scan", entries.values({ signal }));
  using replica = await entries.replica({ signal });
  await expectItems("the replica", replica.values());
  await expectItems("the queue", valuesOf((await node.open(Jobs)).jobs("waiting", { signal })));
  await expectItems(
    "the replay",
    valuesOf((await node.open(Events)).read({ follow: false, signal })),
  );
  await using view = node.views.fold(Count);
  await view.when.ready({ signal });
  strictEqual(view.get("all"), itemCount);
}

/** A loop must see what it has written to the pages that lie ahead of it. */
export async function scanAndWriteAhead({ node, signal }: ProgramContext): Promise<void> {
  const entries = await node.open(Entries);
  const distance = 500;
  const changed: number[] = [];
  for await (const { number, text } of entries.values({ signal })) {
    if (text === "changed") changed.push(number);
    if (number % distance === 0 && number + distance < itemCount)
      await entries.set(...entryOf({ number: number + distance, text: "changed" }), { signal });
  }
  deepStrictEqual(changed, [500, 1_000, 1_500, 2_000, 2_500]);
}

export async function startRecorder({ node }: ProgramContext): Promise<void> {
  node.streams.record(Feed, await node.open(Recorded), { unknownFields: "drop" });
}

export async function sendAndFollow({ node, signal }: ProgramContext): Promise<void> {
  const producer = node.streams.produce(Feed, { recent: { items: itemCount, bytes: 16e6 } });
  await producer.when.subscribed({ signal });
  await producer.sendMany(items(), { signal });
  const log = await node.open(Recorded);
  for await (const { offset } of log.read({ signal })) if (offset === itemCount - 1) break;
  await producer.close();
  await expectItems("the recording", valuesOf(log.read({ follow: false, signal })));
}

export function serveDownload({ node }: ProgramContext): void {
  node.functions.serve(Download, async function* () {
    yield* items();
  });
}

export async function download({ node, signal }: ProgramContext): Promise<void> {
  await expectItems("the answer", await node.functions.call(Download, undefined, { signal }));
}

/** The quota refuses a large entry. The small entries behind it would fit, but must not be written. */
export async function overflow({ node, signal }: ProgramContext): Promise<void> {
  const map = await node.open(Overflow);
  const all = Array.from({ length: 200 }, (_, number) => itemOf(number, number % 2 ? 10 : 400_000));
  const error = await map.setMany(all.map(entryOf), { signal }).catch((thrown: unknown) => thrown);
  ok(isMosaikError(error, "QUOTA_EXCEEDED"), `the call has ended with ${error}`);
  const written = Number(error.data?.["written"]);
  ok(written > 0, `the call has not reported a beginning: ${error}`);
  const keys: string[] = [];
  for await (const key of map.keys({ signal })) keys.push(key);
  deepStrictEqual(
    keys,
    all.slice(0, written).map((item) => entryOf(item)[0]),
  );
}

function itemOf(number: number, bytes = 2_000): Item {
  return { number, text: "".padEnd(bytes, `${number} `) };
}

function items(): Item[] {
  return Array.from({ length: itemCount }, (_, number) => itemOf(number));
}

function entryOf(item: Item): [key: string, item: Item] {
  return [`${item.number}`.padStart(5, "0"), item];
}

async function* valuesOf<Value>(
  all: AsyncIterable<{ readonly value: Value }>,
): AsyncIterable<Value> {
  for await (const { value } of all) yield value;
}

async function expectItems(
  what: string,
  found: AsyncIterable<Item | undefined> | Iterable<Item>,
): Promise<void> {
  let count = 0;
  for await (const item of found) {
    strictEqual(item?.number, count, `${what} has item ${item?.number} in place of item ${count}`);
    ok(item.text === itemOf(count).text, `${what} has a damaged item ${count}`);
    count++;
  }
  strictEqual(count, itemCount, `${what} has ended after ${count} items`);
}
