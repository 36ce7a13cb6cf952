// An event counts the items that its recording lacks before it. Readers and workers decode events themselves, so they must
// read what the data nodes of the other release store.
import { deepStrictEqual, strictEqual } from "node:assert";
import { join } from "node:path";
import { defineEventLog, defineStream, type Producer } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Cast, Stage } from "../stage.ts";

/** The log lacks the items that it does not accept. */
const isAccepted = (item: number): boolean => item % 10 < 7;
/** How many items the log lacks right before this one. */
const missingBeforeOf = (item: number): number => (item > 0 && item % 10 === 0 ? 3 : 0);
const keyOf = (item: number): string => `${item % 2}`;

const Feed = defineStream("feed", { schema: z.number(), partitionBy: keyOf });
const Recorded = defineEventLog("recorded", { schema: z.number().refine(isAccepted) });

const itemsPerStep = 45;
/** The handlers throw once on this event, which follows a gap. It then becomes a job, which is stored in another way. */
const failingItem = 20;

export function title({ one, other }: Cast): string {
  return `a reader and consumer groups of ${one.name} use a recording that lacks items, on a data node of ${other.name}`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  await stage.start(other, { dir: join(stage.folder, "data"), founders: 1 });
  const recorder = await stage.start(one);
  const producer = await stage.start(other);
  const client = await stage.start(one);

  // One group is given the events as they are appended, and the other finds them in the log.
  await client.run(startWorker, "early");
  await recorder.run(startRecorder);
  await client.run(expectEvents, await producer.run(sendItems));
  await client.run(startWorker, "late");
  const sent = await producer.run(sendItems);
  await client.run(expectEvents, sent);
  for (const group of ["early", "late"])
    await stage.eventually(async () => {
      const handled = await client.run(handledBy, group);
      // Only the events of one key have an order.
      const byKey = (items: readonly number[]) => Map.groupBy(items, keyOf);
      deepStrictEqual(byKey(handled), byKey(acceptedOf(sent)), `the group "${group}"`);
    });
}

/** What the log must have of so many items. */
function acceptedOf(sent: number): number[] {
  return Array.from({ length: sent }, (_, item) => item).filter(isAccepted);
}

let feed: Producer<number> | undefined;
let sent = 0;
const handled = new Map<string, number[]>();

/** Sends the next numbers, of which the log accepts the last. Returns how many it has sent so far. */
export async function sendItems({ node }: ProgramContext): Promise<number> {
  feed ??= node.streams.produce(Feed, { recent: {} });
  for (const end = sent + itemsPerStep; sent < end || !isAccepted(sent - 1); )
    await feed.send(sent++);
  return sent;
}

export async function startRecorder({ node }: ProgramContext): Promise<void> {
  node.streams.record(Feed, await node.open(Recorded), { unknownFields: "drop", onGap: () => {} });
}

export async function startWorker({ node }: ProgramContext, group: string): Promise<void> {
  const items: number[] = [];
  handled.set(group, items);
  let hasFailed = false;
  (await node.open(Recorded)).work(group, (item) => {
    if (item === failingItem && !hasFailed) {
      hasFailed = true;
      throw new Error("the first attempt fails");
    }
    items.push(item);
  });
}

export function handledBy(_: ProgramContext, group: string): number[] {
  return handled.get(group) ?? [];
}

/** Follows the log until it has the last item that was sent, and compares its events and its status. */
export async function expectEvents({ node, signal }: ProgramContext, sent: number): Promise<void> {
  const log = await node.open(Recorded);
  const items: number[] = [];
  for await (const { id, key, offset, value, missingBefore } of log.read({ signal })) {
    deepStrictEqual([offset, key, id?.split(":").at(-1)], [items.length, keyOf(value), `${value}`]);
    strictEqual(missingBefore, missingBeforeOf(value), `the count of the item ${value}`);
    items.push(value);
    if (value === sent - 1) break;
  }
  deepStrictEqual(items, acceptedOf(sent));
  const { nextOffset, missingItems } = await log.status();
  deepStrictEqual([nextOffset, missingItems], [items.length, sent - items.length]);
}
