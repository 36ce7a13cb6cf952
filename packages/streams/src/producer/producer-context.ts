import type { StreamDefinition, Translation } from "../define-stream.ts";
import type { StreamsEnvironment } from "../environment/environment.ts";
import type { ConnectedPeers } from "../peers/connected-peers.ts";
import type { Demand } from "./demand.ts";
import type { LateJoiners } from "./late-joiners.ts";
import type { ProducerSettings } from "./produce-options.ts";
import type { ProducerStats } from "./producer-stats.ts";
import type { Subscribers } from "./subscribers.ts";

/**
 * A producer goes back and forth between `offline` and `online`, as its `onlineWhen` says. It is
 * `closed` from the call of `close()`, although it still sends what is queued.
 */
export type ProducerState = "offline" | "online" | "closed";

/**
 * What the parts of a producer may read of it. A callback can change `state`, `demand` and
 * `subscribers` in the middle of a method, so the parts keep no copies of them.
 */
export interface ProducerContext {
  readonly environment: StreamsEnvironment;
  readonly definition: StreamDefinition<unknown, never>;
  readonly settings: ProducerSettings;
  /** Converts items for consumers that can read only earlier versions. */
  readonly translation: Translation;
  readonly connected: ConnectedPeers;
  /** Set if the producer has `recent` or `initialState`. */
  readonly lateJoiners: LateJoiners | undefined;
  /** The first read creates the producer's metrics, so read it only to count something. */
  readonly stats: ProducerStats;
  readonly state: ProducerState;
  readonly demand: Demand;
  /** Created for the first consumer or required group, so that a producer without consumers stays cheap. */
  readonly subscribers: Subscribers | undefined;
  /** Keeps the gauge of the oldest waiting item up to date, until no item waits. */
  measureAgesLater(): void;
}
