import { groupsMetrics } from "@mosaik/groups/internal";
import { MetricsSection } from "@mosaik/transport/internal";
import { type Snapshot, sectionOf } from "./snapshot.ts";

/** The latency of a group's commands, ms. */
export interface CommandTimes {
  /** Number of commands, counted where they were submitted. */
  readonly count: number;
  readonly p50: number;
  readonly p99: number;
}

interface Distribution {
  readonly count: number;
  /** Number of values up to the limit of each bucket. */
  readonly atMost: readonly number[];
}

/** The latency of all commands of a group so far, over all nodes. */
export function commandTimesOf(snapshot: Snapshot, group: string): CommandTimes | undefined {
  let buckets: readonly number[] = [];
  const all: Distribution[] = [];
  for (const peer of snapshot.peers.values()) {
    const reported = sectionOf(peer, MetricsSection)?.[groupsMetrics.commandTime.name];
    const distribution = reported?.distributions[group];
    if (reported?.buckets === undefined || distribution === undefined) continue;
    buckets = reported.buckets;
    all.push(distribution);
  }
  const count = all.reduce((sum, one) => sum + one.count, 0);
  if (count === 0) return undefined;
  const atMost = buckets.map((_, at) => all.reduce((sum, one) => sum + (one.atMost[at] ?? 0), 0));
  const ms = (share: number): number => 1_000 * quantileOf(buckets, { count, atMost }, share);
  return { count, p50: ms(0.5), p99: ms(0.99) };
}

/**
 * The quantile of a histogram, interpolated within its bucket. Above the last bucket, the limit of
 * that bucket.
 */
export function quantileOf(
  buckets: readonly number[],
  { count, atMost }: Distribution,
  share: number,
): number {
  const wanted = share * count;
  const at = atMost.findIndex((seen) => seen >= wanted);
  if (at < 0) return buckets.at(-1) ?? Number.NaN;
  const [from, until] = [buckets[at - 1] ?? 0, buckets[at] ?? Number.NaN];
  const [before, upTo] = [atMost[at - 1] ?? 0, atMost[at] ?? 0];
  return from + (until - from) * ((wanted - before) / Math.max(1, upTo - before));
}
