// A data node is upgraded while tens of thousands of events wait for failing keys, so their stored cursors cross a rise of the level.
import { deepStrictEqual, ok, strictEqual } from "node:assert";
import { join } from "node:path";
import { type ConsumerGroupStatus, defineEventLog, type JobWorker } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Cast, Stage } from "../stage.ts";

/** An event is its own number among the events of its key. */
const Hooks = defineEventLog("hooks", { schema: z.int() });
const groupName = "deliver";

/** How many events each key gets at once. */
type Counts = Readonly<Record<string, number>>;

const keysOf = (name: string, keys: number, events: number): Counts =>
  Object.fromEntries(Array.from({ length: keys }, (_, at) => [`${name} ${at}`, events]));

/** At level 2, a cursor overflows after 512 events, and a group stops at the 64th such cursor. */
const longBacklogs = keysOf("long", 2, 2_500);
const backlogs = { ...keysOf("overflowing", 66, 520), ...keysOf("short", 100, 5) };
const laterEvents = { ...keysOf("long", 2, 50), ...keysOf("overflowing", 66, 3) };
/** Events of the first long key that are discarded at level 2. Its cursor lists the first, and has the others in its overflow. */
const discarded = [100, 600, 601, 2_499];

export function title({ earlier, later, one, other }: Cast): string {
  return `events wait for failing keys while a data node goes from ${earlier.name} to ${later.name}, with a worker of ${one.name} and then of ${other.name}`;
}

export async function play(stage: Stage, { earlier, later, one, other }: Cast): Promise<void> {
  const place = { dir: join(stage.folder, "data"), founders: 1 };
  const before = await stage.start(earlier, place);
  const [first, second] = await Promise.all([stage.start(one), stage.start(other)]);
  const healthy = { healthy: 10 };

  await first.run(startWorker, "failing");
  await second.run(append, longBacklogs);
  await second.run(append, backlogs);
  await second.run(append, healthy);
  await stage.eventually(async () => {
    const { pending } = await second.run(groupStatus);
    ok(pending > 5_000 + 64 * 512, `only ${pending} events wait for their keys`);
  });
  await second.run(discard);
  // COMPAT(9b0124bb5): at its level, the group has stopped before the healthy key. A later level has no such limit.
  strictEqual(await before.run(levelOf), 2);
  deepStrictEqual(await first.run(handledEvents), {});

  // A crash makes the later release replay the writes of the earlier one.
  await before.stop(one === earlier ? "kill" : "close");
  const after = await stage.start(later, place);
  await stage.eventually(async () => ok((await after.run(levelOf)) > 2, "the level has not risen"));
  await stage.eventually(async () =>
    deepStrictEqual(await first.run(handledEvents), { healthy: numbersBelow(10) }),
  );

  await second.run(append, laterEvents);
  await first.run(closeWorker);
  await second.run(startWorker, "recovered");
  await stage.eventually(async () => strictEqual((await first.run(groupStatus)).lag, 0));
  const handled = await second.run(handledEvents);
  const failing = { ...longBacklogs, ...backlogs };
  deepStrictEqual(Object.keys(handled).sort(), Object.keys(failing).sort());
  for (const [key, count] of Object.entries(failing)) {
    const expected = numbersBelow(count + (laterEvents[key] ?? 0)).filter(
      (number) => key !== "long 0" || !discarded.includes(number),
    );
    deepStrictEqual(handled[key], expected, `the events of "${key}" are not complete and in order`);
  }
  const { deadLetters, missed } = await first.run(groupStatus);
  deepStrictEqual({ deadLetters, missed }, { deadLetters: 0, missed: 0 });
}

function numbersBelow(end: number): number[] {
  return Array.from({ length: end }, (_, number) => number);
}

/** The offsets of the events that this process has appended, and the events that it has handled, by key. */
const offsets: Record<string, number[]> = {};
const handled: Record<string, number[]> = {};
let worker: JobWorker | undefined;

/** Appends the next events of some keys, which take turns. */
export async function append({ node }: ProgramContext, counts: Counts): Promise<void> {
  const events = numbersBelow(Math.max(...Object.values(counts))).flatMap((turn) =>
    Object.entries(counts)
      .filter(([, count]) => turn < count)
      .map(([key]) => ({ key, value: (offsets[key]?.length ?? 0) + turn })),
  );
  const results = await (await node.open(Hooks)).appendMany(events);
  for (const [at, { key }] of events.entries()) {
    offsets[key] ??= [];
    offsets[key].push(results[at]?.offset ?? -1);
  }
}

export async function discard({ node }: ProgramContext): Promise<void> {
  const chosen = discarded.map((number) => offsets["long 0"]?.[number] ?? -1);
  const group = (await node.open(Hooks)).consumerGroup(groupName);
  deepStrictEqual(new Set(await group.discard(chosen)), new Set(chosen));
}

export async function startWorker(
  { node }: ProgramContext,
  keys: "failing" | "recovered",
): Promise<void> {
  const log = await node.open(Hooks);
  worker = log.work(
    groupName,
    (number, { key = "" }) => {
      if (keys === "failing" && key !== "healthy") throw new Error("the endpoint is down");
      handled[key] ??= [];
      handled[key].push(number);
    },
    { concurrency: 16, retry: { attempts: Infinity, backoffMs: 2_000, maxBackoffMs: 2_000 } },
  );
}

export async function closeWorker(): Promise<void> {
  await worker?.close();
}

export function handledEvents(): Record<string, number[]> {
  return handled;
}

export async function groupStatus({ node }: ProgramContext): Promise<ConsumerGroupStatus> {
  const status = await (await node.open(Hooks)).consumerGroup(groupName).status();
  ok(status !== undefined, "the group does not exist");
  return status;
}

/** The level of the default space at a data node, or 0 while it has none. */
export function levelOf({ node }: ProgramContext): number {
  return node.dataNode?.spaces.get("default")?.group.status.value.machineVersion ?? 0;
}
