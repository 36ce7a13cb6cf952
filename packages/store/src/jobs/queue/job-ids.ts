import type { Clock, Random } from "@mosaik/primitives";

/** The sources from which a new job id is generated. */
export interface IdSources {
  readonly clock: Clock;
  readonly random: Random;
}

/** The counter has two digits. If it wraps around, ids are still unique, and only their order suffers. */
const counterEnd = 36 ** 2;

/** For each node, the millisecond of its latest id, also as text, and the number of its ids in that millisecond. */
const latestIds = new WeakMap<IdSources, { ms: number; time: string; count: number }>();

/**
 * An id that consists of the time, a counter and random digits, as a UUID of version 7 does. The jobs of a node are
 * then stored in the order in which they were added, so a large backlog is read from the disk block by block.
 */
export function newJobId(sources: IdSources): string {
  const ms = Math.floor(sources.clock.now());
  let latest = latestIds.get(sources);
  if (latest?.ms !== ms) {
    latest = { ms, time: ms.toString(36).padStart(8, "0"), count: 0 };
    latestIds.set(sources, latest);
  }
  const counter = (latest.count++ % counterEnd).toString(36).padStart(2, "0");
  return latest.time + counter + randomDigits(sources.random) + randomDigits(sources.random);
}

/** Returns 32 random bits in hexadecimal. Numbers come from a pool, whereas `bytes` asks the system each time. */
function randomDigits(random: Random): string {
  const word = Math.floor(random.next() * 2 ** 32);
  const digit = (shift: number): number => "0123456789abcdef".charCodeAt((word >>> shift) & 0xf);
  return String.fromCharCode(
    digit(28),
    digit(24),
    digit(20),
    digit(16),
    digit(12),
    digit(8),
    digit(4),
    digit(0),
  );
}
