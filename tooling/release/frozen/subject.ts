import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { PGlite } from "@electric-sql/pglite";
import type { Network } from "./network.ts";

/** A set has all data twice, under two names. In the killed folder, the earlier part is in the checkpoint and the later part in the journal. */
export type Part = "earlier" | "later";

/** Where a subject writes or finds its data. */
export interface Place extends Network {
  readonly part: Part;
  readonly database: PGlite;
}

/** Where a subject finds its data. */
export interface OpenedPlace extends Place {
  /** True if the data comes from a backup of the key spaces, which has neither leases nor users' groups. */
  readonly isRestored: boolean;
}

/**
 * One feature that stores data. Its facts are what the writer has seen and the test cannot know, such as ids, times and
 * tokens. They are stored as JSON.
 */
export interface Subject<Facts> {
  /** Runs with the code of the release that is frozen. What it leaves running is cut off by the end of the data nodes. */
  write(place: Place): Promise<Facts>;
  /** Compares the stored values. It must hold at every start, whatever the clock says, so it changes nothing. */
  check(place: OpenedPlace, facts: Facts): Promise<void>;
  /** Lets the stored work go on. It runs once, at least a day after the writing. */
  resume?(place: OpenedPlace, facts: Facts): Promise<void>;
}

/** A time that has passed when the work is resumed, but not while the set is written. */
export const hourMs = 3_600_000;
/** A time that no clock of the test reaches. */
export const decadesMs: number = 25 * 365 * 24 * hourMs;
/** The lease of work that the writer leaves running. The test has to wait for its end in real time. */
export const shortLeaseMs = 2_000;
/** The longest lease that a data node grants. No start of the test lasts that long. */
export const longLeaseMs = 600_000;

/** Only stops a wait that hangs. */
const waitMsMax = 30_000;
const pollEveryMs = 20;

/** Waits for a condition. The writer runs outside Vitest, and so cannot use `expect.poll`. */
export async function until(what: string, isTrue: () => unknown): Promise<void> {
  const endMs = performance.now() + waitMsMax;
  while (!(await isTrue())) {
    assert.ok(performance.now() < endMs, `gave up waiting for ${what}`);
    await sleep(pollEveryMs);
  }
}

/** Collects what a loop would yield. */
export async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const collected: Item[] = [];
  for await (const item of items) collected.push(item);
  return collected;
}
