import { type Clock, compareBytes, type Random, TokenBucket } from "@mosaik/primitives";
import { ByteReader, ByteWriter } from "@mosaik/primitives/binary";
import { newRunsLimit } from "../config.ts";

/**
 * The current run of a producer, which numbers its items from 0. Consumers ignore items from a run
 * that is older than the latest run that they know.
 */
export class ProducerRun {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #newRuns: TokenBucket;
  #incarnation: Uint8Array;
  #start = 0;

  constructor({ clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#clock = clock;
    this.#random = random;
    this.#newRuns = new TokenBucket({ ...newRunsLimit, nowMs: clock.monotonic() });
    this.#incarnation = newIncarnation(clock.now(), random);
  }

  /** Id of the run, see {@link newIncarnation}. */
  get incarnation(): Uint8Array {
    return this.#incarnation;
  }

  /** Sequence of its first item, over all runs. */
  get start(): number {
    return this.#start;
  }

  /**
   * True if a consumer knows a later run. This happens if the clock was set back before the
   * producer started.
   */
  isBefore(known: Uint8Array): boolean {
    return compareBytes(known, this.#incarnation) > 0;
  }

  /**
   * Starts a run that is later than the `known` run, at the sequence number `start`. Returns false
   * if that is not possible now.
   */
  beginAfter(known: Uint8Array, start: number): boolean {
    const later = newIncarnation(timeOf(known) + 1, this.#random);
    if (compareBytes(later, known) < 0) return false;
    if (!this.#newRuns.take(this.#clock.monotonic())) return false;
    this.#incarnation = later;
    this.#start = start;
    return true;
  }
}

/**
 * Creates the id of a producer's run. It has six bytes with the time in milliseconds, and two
 * random bytes. The ids of one producer sort by time as long as its clock does not go back. If it
 * does, consumers that know a later run tell the producer.
 */
export function newIncarnation(nowMs: number, random: Random): Uint8Array {
  return new ByteWriter(8).u48(nowMs).raw(random.bytes(2)).finish();
}

/** The time in the id of a run. */
function timeOf(incarnation: Uint8Array): number {
  return new ByteReader(incarnation).u48();
}
