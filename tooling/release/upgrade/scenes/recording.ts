// A recorder marks in the log how far it has recorded each run of a producer. The recorders of both releases must find that mark.
import { fail, ok, strictEqual } from "node:assert";
import { join } from "node:path";
import { defineEventLog, defineStream, type Producer } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Actor, Cast, Stage } from "../stage.ts";

const Feed = defineStream("feed", { schema: z.number() });
const Recorded = defineEventLog("recorded", { schema: z.number() });

const itemsPerStep = 300;

export function title({ one, other }: Cast): string {
  return `a producer of ${one.name} outlives the upgrade of its recorder, and a client of ${other.name} reads the log`;
}

export async function play(stage: Stage, { one, other, earlier, later }: Cast): Promise<void> {
  const producer = await stage.start(one);
  const disk = { dir: join(stage.folder, "data"), founders: 1 };

  /** Sends items before a recorder starts and while it runs, and expects each item once in the log. */
  async function recordWith(recorder: Actor): Promise<void> {
    const missed = await producer.run(sendItems);
    await recorder.run(startRecorder);
    await recorder.run(expectLog, missed);
    await recorder.run(expectLog, await producer.run(sendItems));
  }

  // The later release finds one mark in a checkpoint, and a newer one in the journal.
  for (const how of ["close", "kill"] as const) {
    const dataNode = await stage.start(earlier, disk);
    await recordWith(dataNode);
    await dataNode.stop(how);
  }
  await recordWith(await stage.start(later, disk));

  // Clients are upgraded last, so a recorder of the earlier release may still start.
  const client = await stage.start(earlier);
  await recordWith(client);
  await client.stop("close");

  // Whatever that recorder has written twice now comes before the last item.
  const reader = await stage.start(other);
  await reader.run(expectLog, await producer.run(sendItems));
}

let feed: Producer<number> | undefined;
let sent = 0;

/** Sends the next numbers in the one run of this process, which keeps them all. Returns how many it has sent so far. */
export async function sendItems({ node }: ProgramContext): Promise<number> {
  feed ??= node.streams.produce(Feed, { recent: { items: 100_000 } });
  for (let index = 0; index < itemsPerStep; index++) await feed.send(sent++);
  return sent;
}

export async function startRecorder({ node }: ProgramContext): Promise<void> {
  node.streams.record(Feed, await node.open(Recorded), { unknownFields: "drop" });
}

/** Follows the log until it has so many events. They must be the numbers from 0 on, each with an id of its own. */
export async function expectLog({ node, signal }: ProgramContext, count: number): Promise<void> {
  const log = await node.open(Recorded);
  const ids = new Set<string>();
  for await (const { id, value } of log.read({ signal })) {
    strictEqual(value, ids.size, `the event ${ids.size} of the log is the item ${value}`);
    ok(id !== undefined && !ids.has(id), `the event ${ids.size} has no id of its own: ${id}`);
    ids.add(id);
    if (ids.size === count) return;
  }
  fail(`only ${ids.size} of ${count} items have been recorded`);
}
