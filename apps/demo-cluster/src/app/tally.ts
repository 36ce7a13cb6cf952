import { z } from "zod";

/** A measurement of the memory that is in use on this machine. */
export const Reading = z.object({
  /** The sensor's name and process id. Each process numbers its readings from 1. */
  sensor: z.string(),
  number: z.int().positive(),
  megabytes: z.number(),
});
/** See {@link Reading}. */
export type Reading = z.infer<typeof Reading>;

/** An account of readings. Because they are numbered, it shows whether any were lost on the way. */
export const Tally = z.object({
  readings: z.int(),
  missing: z.int(),
  /** The number of the newest reading, by sensor. */
  newest: z.map(z.string(), z.int()),
});
/** See {@link Tally}. */
export type Tally = z.infer<typeof Tally>;

/** A tally of no readings. */
export function createTally(): Tally {
  return { readings: 0, missing: 0, newest: new Map() };
}

/** Counts readings, which must be in the order of their sensor. */
export function addReadings(tally: Tally, readings: readonly Reading[]): void {
  for (const { sensor, number } of readings) {
    const newest = tally.newest.get(sensor) ?? 0;
    // If a consumer dies before it has acknowledged a reading, another consumer gets that reading again.
    if (number <= newest) continue;
    tally.readings += 1;
    tally.missing += number - newest - 1;
    tally.newest.set(sensor, number);
  }
}

/** A tally in words, such as `412 readings of 4 sensors, 0 missing`. */
export function formatTally({ readings, newest, missing }: Tally): string {
  return `${readings} readings of ${newest.size} sensors, ${missing} missing`;
}
