// The map that is backed up and restored.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { defineMap, type Node } from "mosaik";
import { z } from "zod";
import { inLanes, range } from "./loads.ts";

const Notes = defineMap("notes", { schema: z.object({ n: z.number(), note: z.string() }) });
const keyOf = (n: number): string => `note:${100_000_000 + n}`;

/** Stores notes of 10 kB. */
export async function fillNotes(node: Node, count: number): Promise<void> {
  const notes = await node.open(Notes);
  const note = randomBytes(7_500).toString("base64");
  const entryOf = (n: number) => [keyOf(n), { n, note }] as const;
  const partSize = 20;
  await inLanes(count / partSize, 3, (part) =>
    notes.setMany(range(partSize).map((at) => entryOf(part * partSize + at))),
  );
}

/** Checks the number of notes, and that the last note is there. */
export async function checkNotes(node: Node, count: number): Promise<void> {
  const notes = await node.open(Notes);
  assert.equal(await notes.size(), count);
  assert.equal((await notes.get(keyOf(count - 1)))?.n, count - 1);
}

/** Deletes a note, which a restore has to bring back. */
export async function deleteNote(node: Node, n: number): Promise<void> {
  await (await node.open(Notes)).delete(keyOf(n));
}

/** Overwrites the first note with pauses of 10 ms until the signal aborts. Returns the milliseconds of each write. */
export async function keepWriting(node: Node, signal: AbortSignal): Promise<number[]> {
  const notes = await node.open(Notes);
  const timesMs: number[] = [];
  while (!signal.aborted) {
    const beganMs = performance.now();
    await notes.set(keyOf(0), { n: 0, note: "" });
    timesMs.push(performance.now() - beganMs);
    await sleep(10);
  }
  return timesMs;
}
