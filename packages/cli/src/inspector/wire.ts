// What the inspector's page and its server say to each other. Every request is a POST to `api/NAME`, and every message
// is superjson text. The page is built before this package and ships inside it, so it imports only the types of this file.
import type { CatalogEntry } from "@mosaik/discovery/internal";
import type { ErrorCode } from "@mosaik/primitives";
import type { Delta } from "@mosaik/transport/internal";

/** The answer to the call of a procedure, and to any request that is refused. */
export type CallAnswer =
  | { readonly ok: true; readonly value: unknown }
  | {
      readonly ok: false;
      readonly code: ErrorCode;
      readonly message: string;
      /** True if the user may not enter at all. */
      readonly isStranger: boolean;
    };

/** The state of the inspection of a peer. A peer has none until the first attempt has ended. */
export type Access =
  | {
      readonly state: "open";
      readonly sections: readonly string[];
      /** The actions that the page may run on the peer. It is absent if the page may run none. */
      readonly actions?: readonly string[];
      /** The rights of the server's node to what the key of a group protects. It is absent if the peer has not said. */
      readonly restricted?: { readonly mayAct: boolean; readonly mayRead: boolean };
    }
  | { readonly state: "failed"; readonly code: string; readonly why: string };

/** The part of a catalog entry that the page shows. */
export type ShownEntry = Pick<CatalogEntry, "tags" | "role" | "addresses" | "offers" | "signedAt">;

/** What the server knows about its node's catalog. */
export type CatalogNews =
  | { readonly kind: "reach"; readonly reach: "connected" | "no-nodes" }
  | { readonly kind: "entry"; readonly peer: string; readonly entry: ShownEntry }
  | { readonly kind: "left"; readonly peer: string; readonly reason: string };

/** An event that a node reported. `peer`, `startedAt` and `sequence` identify it on every server. */
export interface NodeEvent {
  readonly at: number;
  readonly kind: "event";
  readonly peer: string;
  readonly sequence: number;
  /** When the process that numbered the event started, in milliseconds on its own wall clock. */
  readonly startedAt: number;
  readonly name: string;
  readonly facts: Readonly<Record<string, string | number | boolean>>;
}

/**
 * A message of the feed. `at` is the server's wall clock when it learned of the change, in
 * milliseconds. A feed starts with `began` and the whole state. Each update ends with `reach`, even
 * if nothing has changed, so that message is also the heartbeat.
 */
export type FeedMessage = { readonly at: number } & (
  | { readonly kind: "began"; readonly network: string; readonly me: string }
  /** Why the page may not change stored data, if it may not. */
  | {
      readonly kind: "rights";
      readonly mayChange: boolean;
      readonly whyReadOnly: string | undefined;
    }
  | CatalogNews
  | { readonly kind: "access"; readonly peer: string; readonly access: Access }
  | {
      readonly kind: "section";
      readonly peer: string;
      readonly name: string;
      readonly delta: Delta;
    }
  | NodeEvent
);

/**
 * What the page already knows when it asks for a feed. With this, any instance of the application
 * can continue where another has stopped.
 */
export interface FeedRequest {
  /** The peers that the page shows. It is told which of them have left. */
  readonly peers: readonly string[];
  /** The last event that the page has of each peer. */
  readonly lastEvents: readonly Pick<NodeEvent, "peer" | "startedAt" | "sequence">[];
}
