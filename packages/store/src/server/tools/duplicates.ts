import { missingSpacesError } from "../../client/all-spaces.ts";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { inventoryPages } from "../../client/keyspace.ts";
import { reservedPrefix } from "../../config.ts";
import { isInSet } from "../../engine/spaces/move.ts";
import { ownerOf, type Subject } from "../../engine/spaces/names.ts";
import { listSchedulesIn } from "../../jobs/schedule/schedule-records.ts";
import { readMove } from "../mover/move-plan.ts";
import { listLocks } from "./locks.ts";

/** A name that several spaces have. */
export interface DuplicateName extends Subject {
  readonly spaces: readonly string[];
}

/**
 * Finds collections and schedules that exist in several spaces, and locks and elections that are held in several. It
 * leaves out what is being moved.
 *
 * @returns the duplicates, and the error of each space that could not be read in full.
 */
export async function findDuplicates(
  client: KeyspaceClient,
  options?: WaitOptions,
): Promise<{ duplicates: DuplicateName[]; failures: Map<string, unknown> }> {
  const spaces = client.spaces().served;
  const outcomes = await Promise.allSettled(spaces.map((space) => namesIn(client, space, options)));
  const found = new Map<string, Subject & { spaces: Set<string> }>();
  const failures = new Map<string, unknown>();
  for (const [at, outcome] of outcomes.entries()) {
    const space = spaces[at] as string; // there is one outcome for each
    if (outcome.status === "rejected") {
      failures.set(space, outcome.reason);
      continue;
    }
    const { listedLocks, totalLocks } = outcome.value;
    if (listedLocks < totalLocks) {
      const message = `only ${listedLocks} of its ${totalLocks} locks can be listed`;
      failures.set(space, new RangeError(message));
    }
    for (const subject of outcome.value.subjects) {
      const key = `${subject.sort} ${subject.name}`;
      found.set(key, {
        ...subject,
        spaces: (found.get(key)?.spaces ?? new Set<string>()).add(space),
      });
    }
  }
  const { served, missing } = client.spaces();
  for (const space of [...missing, ...served])
    if (!spaces.includes(space)) failures.set(space, missingSpacesError([space]));
  const duplicates = [...found.values()]
    .filter((one) => one.spaces.size > 1)
    .map((one) => ({ ...one, spaces: [...one.spaces] }));
  return { duplicates, failures };
}

async function namesIn(
  client: KeyspaceClient,
  space: string,
  options: WaitOptions | undefined,
): Promise<{ subjects: Subject[]; listedLocks: number; totalLocks: number }> {
  await client.inSpace(space).requestOutlook()(options);
  const before = await readMove(client, space, options);
  const { locks, total } = await listLocks({ client }, { ...options, space });
  const subjects: Subject[] = locks.map(({ kind, name }) => ({ sort: kind, name }));
  for await (const page of inventoryPages(client, { ...options, space })) {
    // Companions follow their owners, and mosaik's own collections exist in every space.
    const own = page.filter(
      ({ name }) => name === ownerOf(name) && !name.startsWith(reservedPrefix),
    );
    subjects.push(...own.map(({ name }) => ({ sort: "collection", name }) as const));
  }
  for await (const { name, queue } of listSchedulesIn(client, space, options)) {
    if (queue === undefined) subjects.push({ sort: "schedule", name });
  }
  const moves = [before, await readMove(client, space, options)];
  return {
    subjects: subjects.filter((one) => !moves.some((move) => move && isInSet(move.set, one))),
    listedLocks: locks.length,
    totalLocks: total,
  };
}
