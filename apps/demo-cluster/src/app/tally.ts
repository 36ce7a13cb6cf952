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
  /** For each sensor, the highest number that has arrived, and the lower numbers that have not. */
  sensors: z.map(z.string(), z.object({ newest: z.int(), missing: z.set(z.int()) })),
});
/** See {@link Tally}. */
export type Tally = z.infer<typeof Tally>;

/** A tally of no readings. */
export function createTally(): Tally {
  return { readings: 0, sensors: new Map() };
}

/** Counts each reading once. If a consumer dies, its readings go to another, so they may arrive late or twice. */
export function addReadings(tally: Tally, readings: readonly Reading[]): void {
  for (const { sensor, number } of readings) {
    const account = tally.sensors.get(sensor) ?? { newest: 0, missing: new Set<number>() };
    tally.sensors.set(sensor, account);
    while (account.newest < number) account.missing.add(++account.newest);
    if (account.missing.delete(number)) tally.readings += 1;
  }
}

/** The number of readings that have not arrived, although a later reading of their sensor has. */
export function countMissing({ sensors }: Tally): number {
  return [...sensors.values()].reduce((sum, { missing }) => sum + missing.size, 0);
}

/** A tally in words, such as `412 readings, 0 missing`. */
export function formatTally(tally: Tally): string {
  return `${tally.readings} readings, ${countMissing(tally)} missing`;
}
