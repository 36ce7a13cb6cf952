import type { PeerId } from "@mosaik/primitives";
import type { Settle } from "../wire.ts";

/** The origin of encoded items: one subscription to one producer. */
export interface RawSource {
  /** The producer. */
  readonly peer: PeerId;
  /** The id of the producer's run. */
  readonly incarnation: string;
  /** The sequence of the next item that will arrive from the producer. */
  readonly position: number;
  /** The version of the stream in which the items are encoded. */
  readonly version: number;
  /** True if the items carry trace contexts. */
  readonly traces: boolean;
  /** True if the producer applies the consumer's filter. Otherwise the listener must. */
  readonly filters: boolean;
  /** True if the lag policy is `wait`, so that the application expects to read every item. */
  readonly waits?: boolean;
  /**
   * Returns credit to the producer after the application has read items. Compute `cost` with
   * {@link framesCost}.
   */
  acknowledge(cost: number): void;
  /** Records that the application has read what the producer had sent before the subscription. */
  markCaughtUp(): void;
  /** Counts an item that could not be decoded or validated. */
  countUnreadable(error: unknown): void;
  /** Counts an item that the listener dropped because it did not match the filter. */
  countFiltered(): void;
}

/** The subscription of a consumer group's member to one producer. */
export interface GroupSource extends RawSource {
  /** The shortest of the last few round trips, in milliseconds. */
  readonly minRttMs: number;
  /** Sends a report, and frees the part of the window that the settled items used. */
  settle(message: Settle, cost: number): void;
  /** Tells the producer that the member finishes items, although they may be those of other producers. */
  reportProgress(): void;
}
