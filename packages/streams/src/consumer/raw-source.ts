import type { PeerId } from "@mosaik/primitives";
import type { NamedKeeper } from "../known-keepers.ts";
import type { StoredReport } from "../wire.ts";

/** The origin of encoded items: one subscription to one producer. */
export interface RawSource {
  /** The producer. */
  readonly peer: PeerId;
  /** The id of the producer's run. Later runs have greater ids. */
  readonly incarnation: string;
  /** True if the producer has its items confirmed by keepers. */
  readonly isKept?: boolean;
  /** The keepers that had subscribed to the producer before this subscription began. */
  readonly keepers?: readonly NamedKeeper[];
  /**
   * The sequence number after the last item of the run. It is set once the producer has closed
   * cleanly.
   */
  readonly endedAt?: number | undefined;
  /** The version of the stream in which the items are encoded. */
  readonly version: number;
  /**
   * True if the items carry trace contexts. This is possible only if the consumer has the option
   * `traces`.
   */
  readonly traces: boolean;
  /** True if the producer applies the consumer's filter. Otherwise the listener must. */
  readonly filters: boolean;
  /**
   * Returns credit to the producer after the application has read items. Compute `cost` with
   * {@link framesCost}.
   */
  acknowledge(cost: number): void;
  /**
   * Tells the producer which items of this run are synced, or that the storage has failed. It exists only if the
   * consumer has the option `keeps` and the producer wants confirmations.
   */
  readonly confirm?: ((report: StoredReport) => void) | undefined;
  /** Counts an item that could not be decoded or validated. */
  countUnreadable(error: unknown): void;
  /** Counts an item that the listener dropped because it did not match the filter. */
  countFiltered(): void;
}
