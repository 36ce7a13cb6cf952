// The messages between the inspector's page and its server: one CBOR value in each WebSocket message. The page is
// built before this package and ships inside it, so it imports only the types of this file.
import type { CatalogEntry } from "@mosaik/discovery";
import { defineMessage, type ErrorCode, isId, type PeerId } from "@mosaik/primitives";
import * as v from "valibot";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/** A section or an action, on the inspection that the request with the id `inspection` has opened. */
const target = { id: count, inspection: count, name: v.string(), version: count };

const schema = v.variant("kind", [
  v.object({
    kind: v.literal("open"),
    id: count,
    peer: v.custom<PeerId>((peer) => typeof peer === "string" && isId(peer)),
  }),
  v.object({ kind: v.literal("read"), ...target, query: v.optional(v.unknown()) }),
  v.object({
    kind: v.literal("follow"),
    ...target,
    query: v.optional(v.unknown()),
    everyMs: count,
  }),
  v.object({ kind: v.literal("act"), ...target, input: v.optional(v.unknown()) }),
  v.object({ kind: v.literal("events"), id: count, inspection: count, after: count }),
  v.object({ kind: v.literal("stop"), id: count }),
]);

/**
 * A request from the page. Every kind except `stop` mirrors a method of the diagnostics client, and
 * is answered with any number of values followed by `end` or `failed`. An inspection stays open
 * until its `open` request is stopped.
 */
export type InspectorRequest = v.InferOutput<typeof schema>;

/** Decodes and validates a request. Nodes accept no larger message either. */
export const InspectorRequestMessage = defineMessage<InspectorRequest>(
  "a request of the inspector",
  {
    bytesMax: 1_024 * 1_024,
    schema,
  },
);

/** The value with which `open` is answered. */
export interface OpenedInspection {
  readonly mayAct: boolean;
  /** The names of the node's sections and actions. */
  readonly sections: readonly string[];
  readonly actions: readonly string[];
}

/** What the server tells the page about its node without being asked. */
export type NodeNews =
  /** Always the first message. The entries of the catalog follow it, and then the first `reach`. */
  | { readonly kind: "began"; readonly network: string; readonly me: string }
  /** Whether the node hears any other node. It is repeated twice a second, so it is also a heartbeat. */
  | { readonly kind: "reach"; readonly reach: "connected" | "no-nodes" }
  | {
      readonly kind: "entry";
      readonly peer: string;
      readonly entry: Pick<CatalogEntry, "tags" | "addresses" | "offers" | "signedAt">;
    }
  | { readonly kind: "left"; readonly peer: string; readonly reason: string };

/** An answer to the request with the same id. */
export type InspectorAnswer = { readonly id: number } & (
  | { readonly kind: "value"; readonly value?: unknown }
  | { readonly kind: "end" }
  | { readonly kind: "failed"; readonly code: ErrorCode; readonly message: string }
);
