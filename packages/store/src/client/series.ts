import type { SeriesPart, SeriesProgress } from "./requests.ts";

/** What a series needs from its client. */
export interface SeriesHost {
  /** Resolves once a further part would leave at once. It may never do so while the parts so far are held up. */
  room(): Promise<void>;
  /** Sends or drops the parts that have been waiting for the result of an earlier part. */
  resume(): void;
}

/**
 * Writes parts without waiting for their answers, as fast as the link has room for them. A part is applied only if the
 * part before it was, so a failure leaves a beginning.
 *
 * @param write - makes exactly one write, which must carry its `place`.
 * @param take - gets the results in order, up to the first error.
 * @throws the error of the first part that failed. If that part may have been applied, so may some after it.
 */
export async function writeSeries<Part, Result>(
  host: SeriesHost,
  parts: readonly Part[],
  write: (part: Part, place: SeriesPart) => Promise<Result>,
  take: (result: Result, part: Part) => void,
): Promise<void> {
  const series: SeriesProgress = { applied: 0, failedAt: Number.POSITIVE_INFINITY };
  const results: Result[] = [];
  let failure: unknown;
  const writePart = async (part: Part, index: number): Promise<void> => {
    try {
      results[index] = await write(part, { series, index });
      series.applied = Math.max(series.applied, index + 1);
    } catch (error) {
      if (index < series.failedAt) [series.failedAt, failure] = [index, error];
    }
    host.resume();
  };
  const ends: Promise<void>[] = [];
  for (const [index, part] of parts.entries()) {
    if (index > series.failedAt) break;
    const end = writePart(part, index);
    ends.push(end);
    // The check of plain writes in transactions follows this `await`, so `end` must have no other listener yet.
    await Promise.race([end, host.room()]);
  }
  for (const [index, part] of parts.entries()) {
    await ends[index];
    if (index === series.failedAt) throw failure;
    take(results[index] as Result, part); // it has ended without an error
  }
}
