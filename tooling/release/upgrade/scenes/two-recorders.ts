// Recorders of both releases share the mark of a run, although they write in different ways once the level has risen.
import { fail, ok, strictEqual } from "node:assert";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { defineEventLog, defineStream, type Recorder } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Actor, Cast, Stage } from "../stage.ts";

const Feed = defineStream("feed", { schema: z.number() });
/** Without a duplicate window, only the mark keeps an item from being appended twice. */
const Recorded = defineEventLog("recorded", { schema: z.number(), duplicateWindowMs: 0 });

const itemsPerStep = 500;

export function title({ one, other }: Cast): string {
  return `recorders of both releases record one run of a producer of ${one.name} across the upgrade, and a client of ${other.name} reads the log`;
}

export async function play(stage: Stage, { one, other, earlier, later }: Cast): Promise<void> {
  const disk = { dir: join(stage.folder, "data"), founders: 1 };
  const dataNode = await stage.start(earlier, disk);
  const producer = await stage.start(one);
  const reader = await stage.start(other);
  const recorders = [await stage.start(earlier), await stage.start(later)];

  /** Expects each item so far once in the log, and some that are sent from now on. */
  async function expectProgress(): Promise<void> {
    await reader.run(expectLog, (await producer.run(countSent)) + itemsPerStep);
  }

  /** The other recorder goes on alone. This one then returns with all items of the run, and must find the mark. */
  async function interrupt(recorder: Actor): Promise<void> {
    await recorder.run(stopRecorder);
    await expectProgress();
    await recorder.run(startRecorder);
    await expectProgress();
  }

  await producer.run(startFeed);
  for (const recorder of recorders) await recorder.run(startRecorder);
  for (const recorder of recorders) await interrupt(recorder);

  // The feed and both recorders keep running while the data node is replaced, and while its level rises.
  await dataNode.stop("close");
  await (await stage.start(later, disk)).run(untilLevel, 2);
  await expectProgress();
  for (const recorder of recorders) await interrupt(recorder);

  // A recorder that has never seen the earlier level writes in the new way from its first item on.
  const newcomer = await stage.start(later);
  await newcomer.run(startRecorder);
  await expectProgress();

  const sent = await producer.run(stopFeed);
  await reader.run(expectLog, sent);
  for (const recorder of [...recorders, newcomer]) await recorder.run(stopRecorder);
  strictEqual(await reader.run(countEvents), sent, "the log has more events than were sent");
}

let sent = 0;
let isSending = true;
let sending: Promise<void> | undefined;
let recorder: Recorder | undefined;

/** Sends numbers from 0 on, in one run that keeps them all. */
export function startFeed({ node }: ProgramContext): void {
  const feed = node.streams.produce(Feed, { recent: { items: 1_000_000 } });
  const send = async (): Promise<void> => {
    for (; isSending; await sleep(10))
      await feed.sendMany(Array.from({ length: 10 }, () => sent++));
  };
  sending = send(); // an error ends the process, and thereby the scene
}

export function countSent(): number {
  return sent;
}

/** Returns how many items it has sent. The producer stays open. */
export async function stopFeed(): Promise<number> {
  isSending = false;
  await sending;
  return sent;
}

export async function startRecorder({ node }: ProgramContext): Promise<void> {
  recorder = node.streams.record(Feed, await node.open(Recorded));
}

export async function stopRecorder(): Promise<void> {
  await recorder?.close();
}

/** Returns once the space of this data node has reached a level. */
export async function untilLevel({ node, signal }: ProgramContext, level: number): Promise<void> {
  const levelNow = () => node.dataNode?.spaces.get("default")?.group.status.value.machineVersion;
  while ((levelNow() ?? 0) < level) {
    ok(!signal.aborted, `the space is still at level ${levelNow()}`);
    await sleep(20);
  }
}

/** Follows the log until it has so many events. They must be the numbers from 0 on, with the ids of one run. */
export async function expectLog({ node, signal }: ProgramContext, count: number): Promise<void> {
  const log = await node.open(Recorded);
  let run: string | undefined;
  let read = 0;
  for await (const { id, value } of log.read({ signal })) {
    strictEqual(value, read, `the event ${read} of the log is the item ${value}`);
    run ??= id?.slice(0, id.lastIndexOf(":"));
    strictEqual(id, `${run}:${value}`);
    if (++read === count) return;
  }
  fail(`only ${read} of ${count} items have been recorded`);
}

export async function countEvents({ node }: ProgramContext): Promise<number> {
  return (await (await node.open(Recorded)).status()).nextOffset;
}
