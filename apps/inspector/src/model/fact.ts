import type {
  Access,
  ShownEntry as Entry,
  FeedMessage,
  NodeEvent,
} from "../../../../packages/cli/src/inspector/wire.ts";

export type { Access, Entry, NodeEvent };

/**
 * How far the inspector gets: to the network, only to its server (`no-nodes`), or not even there (`no-server`). Unless
 * it is connected, all other data is the last known state, and says nothing about the network as it is now.
 */
export type Reach = "connected" | "no-nodes" | "no-server";

/** A change that the inspector observed. `at` is the server's wall clock, ms. A sequence of facts produces a snapshot. */
export type Fact =
  | Exclude<FeedMessage, { kind: "rights" | "reach" }>
  | { readonly at: number; readonly kind: "reach"; readonly reach: Reach };
