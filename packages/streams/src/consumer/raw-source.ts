import type { PeerId } from "@mosaik/primitives";
import type { NamedKeeper } from "../known-keepers.ts";
import type { StoredReport } from "../wire.ts";

/** The origin of encoded items: one subscription to one producer. */
export interface RawSource {
  readonly peer: PeerId;
  /** Id of the run of the producer. Each run has another id, and later runs have greater ones. */
  readonly incarnation: string;
  /** True if the producer has its items confirmed by keepers. */
  readonly isKept?: boolean;
  /** The keepers that had subscribed to the producer before this subscription began. */
  readonly keepers?: readonly NamedKeeper[];
  /** Set once the producer has closed cleanly: the sequence after the last item of its run. */
  readonly endedAt?: number | undefined;
  /** Version of the items. */
  readonly version: number;
  /** True if the items have trace contexts, see `item-trace.ts`. Only if the consumer reads them. */
  readonly traces: boolean;
  /** True if the producer applies the consumer's filter. Otherwise the listener must. */
  readonly filters: boolean;
  /** Returns credit to the producer: the application took items with that cost, see `framesCost`. */
  acknowledge(cost: number): void;
  /**
   * Tells the producer which items of this run are synced, or that the storage has failed. It exists only if the
   * consumer has the option `keeps` and the producer wants confirmations.
   */
  readonly confirm?: ((report: StoredReport) => void) | undefined;
  /** Counts an item that the application took and cannot read. */
  countUnreadable(error: unknown): void;
  /** Counts an item that the application took and that the filter leaves out. */
  countFiltered(): void;
}
