import { getHeapCodeStatistics, getHeapSpaceStatistics } from "node:v8";

/** The memory of a process, in megabytes. */
export interface Sample {
  /** The heap after a full collection. */
  readonly heap: number;
  /** The part of the heap that is compiled code. It grows as V8 optimises functions that are seldom called. */
  readonly code: number;
  /** Buffers after a full collection. */
  readonly external: number;
  readonly resident: number;
  /** The part of the resident memory that V8 has taken for its young generation. */
  readonly young: number;
}

/** Collects the garbage of this process, and measures its memory. */
export function measureMemory(): Sample {
  // Resident memory includes the garbage, as it does for an operator.
  const resident = process.memoryUsage.rss();
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  gc?.();
  gc?.(); // buffers are counted until the collection after the one that found them
  const { heapUsed, external } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  return {
    heap: heapUsed / 1e6,
    code: (code.code_and_metadata_size + code.bytecode_and_metadata_size) / 1e6,
    external: external / 1e6,
    resident: resident / 1e6,
    young: (young?.physical_space_size ?? 0) / 1e6,
  };
}

/**
 * The growth that still counts as a plateau, in megabytes an hour. At the default pace, a leak of
 * 600 bytes for each client exceeds the limit of the heap.
 */
export const growthMax = { heap: 1, external: 1, resident: 10 } as const;

/**
 * Returns the growth per hour in the second half of a series with one value a minute. It compares
 * the lowest values of the last two quarters, because memory rises and falls between snapshots.
 */
export function growthPerHour(values: readonly number[]): number {
  const quarter = Math.floor(values.length / 4);
  const before = Math.min(...values.slice(-2 * quarter, -quarter));
  const after = Math.min(...values.slice(-quarter));
  return ((after - before) * 60) / quarter;
}
