import type { PeerId } from "@mosaik/primitives";
import type { RefusalReason } from "../wire.ts";

/** How far a consumer has come with one producer. */
export interface ProducerStanding {
  readonly isSubscribed: boolean;
  /** True if the application has read what the producer had sent before the current subscription. */
  readonly isCaughtUp: boolean;
  /** True if `when.caughtUp()` waits for this producer. */
  readonly isBehind: boolean;
  /** Why there is no subscription. It is also `undefined` during an attempt to subscribe. */
  readonly refusal: RefusalReason | undefined;
}

/** The parts of `when.caughtUp()`, for a reader that does not wait for every producer. */
export interface ProducerSurvey {
  /** True once the node knows who produces the stream, and the application has caught up with any producer. */
  readonly hasBegun: boolean;
  /** The producers that are in the catalog, are subscribed to, or have left earlier items that are unread. */
  readonly producers: ReadonlyMap<PeerId, ProducerStanding>;
}
