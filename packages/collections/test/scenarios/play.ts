import { expect } from "vitest";
import type { Collection, CollectionDefinition } from "../../src/index.ts";
import { inCluster, type Opening } from "../cluster.ts";

type AnyCollection = Collection<unknown, unknown>;

/** A change by one of the writers, which are in order of their start, and the state that all members have then. */
type Step<Writer> = readonly [
  does: (
    ...writers: readonly [Writer, Writer]
  ) => Promise<{ readonly version: number } | undefined>,
  shows: unknown,
];

/** A sequence of changes, with the number of writers and readers. */
export interface Scenario<Writer> {
  /** Default: 1. */
  readonly writers?: number;
  /** Default: 1. */
  readonly readers?: number;
  readonly steps: readonly Step<Writer>[];
  /** Readers that start afterwards, one after the other. Default: 1. */
  readonly late?: number;
}

/** Frequent snapshots, so that late members receive one. */
export const often: Opening = { tuning: { snapshotEntries: 4, snapshotTrailing: 1 } };

/**
 * Runs a scenario. After each step, all members must have the expected state and the same hash, also those that
 * start afterwards.
 */
export async function play<Reader extends AnyCollection, Writer extends AnyCollection>(
  definition: CollectionDefinition<Reader, Writer>,
  content: (collection: Reader | Writer) => unknown,
  scenario: Scenario<Writer>,
): Promise<void> {
  const { writers: count = 1, readers = 1, steps, late = 1 } = scenario;
  await inCluster(async (cluster) => {
    const writers: Writer[] = [];
    for (let at = 0; at < count; at++) {
      const writer = await cluster.writer(definition, often);
      await cluster.online(writer);
      writers.push(writer);
    }
    const members: (Reader | Writer)[] = [...writers];
    for (let at = 0; at < readers; at++) members.push(await cluster.reader(definition, often));
    await cluster.online(...members);
    const [first, second = first] = writers;
    if (first === undefined || second === undefined) throw new Error("there are no writers");
    let version = 0;
    for (const [at, [does, shows]] of steps.entries()) {
      version = Math.max(version, (await does(first, second))?.version ?? 0);
      await cluster.reach(version, ...members);
      for (const each of members) expect(content(each), `after step ${at}`).toEqual(shows);
      expect(new Set(members.map(({ hash }) => hash)).size).toBe(1);
    }
    for (let at = 0; at < late; at++) {
      const reader = await cluster.reader(definition);
      await cluster.online(reader);
      await cluster.reach(version, reader);
      expect(content(reader)).toEqual(steps.at(-1)?.[1]);
      expect(reader.hash).toBe(first.hash);
    }
  });
}

/** A step that expects a refused change, and returns its message. */
export async function refused(work: Promise<unknown>): Promise<undefined> {
  await expect(work).rejects.toMatchObject({ code: "REJECTED" });
}

/** The numbers in a range, including both ends. */
export function range(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, at) => from + at);
}
