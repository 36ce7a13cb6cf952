import type { CatalogEntry } from "@mosaik/discovery";
import type { Delta, Plain } from "@mosaik/transport/advanced";
import * as v from "valibot";

/** The state of the inspection of a peer. */
export type Access =
  | { readonly state: "opening" }
  | {
      readonly state: "open";
      readonly sections: readonly string[];
    }
  /** The inspection failed, with the reason. */
  | { readonly state: "failed"; readonly code: string; readonly why: string };

const reaches = ["connected", "no-nodes", "no-server"] as const;

/**
 * How far the inspector gets: to the network, only to its server (`no-nodes`), or not even there (`no-server`). Unless
 * it is connected, all other data is the last known state, and says nothing about the network as it is now.
 */
export type Reach = (typeof reaches)[number];

/** The part of a catalog entry that is recorded. */
export type Entry = Pick<CatalogEntry, "tags" | "addresses" | "offers" | "signedAt">;

/**
 * A change that the inspector observed. `at` is its own wall clock, ms. A sequence of facts
 * produces a snapshot, live or from a recording.
 */
export type Fact = { readonly at: number } & (
  | { readonly kind: "began"; readonly network: string; readonly me: string }
  | { readonly kind: "reach"; readonly reach: Reach }
  | { readonly kind: "entry"; readonly peer: string; readonly entry: Entry }
  | { readonly kind: "left"; readonly peer: string; readonly reason: string }
  | { readonly kind: "access"; readonly peer: string; readonly access: Access }
  | {
      readonly kind: "section";
      readonly peer: string;
      readonly name: string;
      readonly delta: Delta;
    }
  | NodeEvent
);

/** An event that a node reported. `happenedAt` is the node's wall clock, ms. */
export interface NodeEvent {
  readonly at: number;
  readonly kind: "event";
  readonly peer: string;
  readonly sequence: number;
  readonly happenedAt: number;
  readonly name: string;
  readonly facts: Readonly<Record<string, string | number | boolean>>;
}

const text = v.string();
const at = { at: v.number() };
const plain = v.custom<Plain>(() => true); // checked with the schema of its section when it is read
const delta: v.GenericSchema<Delta> = v.union([
  v.strictObject({ to: plain }),
  v.strictObject({
    gone: v.optional(v.array(text)),
    parts: v.record(
      text,
      v.lazy(() => delta),
    ),
  }),
]);
const access = v.variant("state", [
  v.object({ state: v.literal("opening") }),
  v.object({
    state: v.literal("open"),
    sections: v.array(text),
  }),
  v.object({ state: v.literal("failed"), code: text, why: text }),
]);
const entry = v.object({
  tags: v.array(text),
  addresses: v.array(text),
  offers: v.record(text, v.array(text)),
  signedAt: v.number(),
});

/** The schema of a line of a recording. */
export const FactSchema: v.GenericSchema<unknown, Fact> = v.variant("kind", [
  v.object({ ...at, kind: v.literal("began"), network: text, me: text }),
  v.object({ ...at, kind: v.literal("reach"), reach: v.picklist(reaches) }),
  v.object({ ...at, kind: v.literal("entry"), peer: text, entry }),
  v.object({ ...at, kind: v.literal("left"), peer: text, reason: text }),
  v.object({ ...at, kind: v.literal("access"), peer: text, access }),
  v.object({ ...at, kind: v.literal("section"), peer: text, name: text, delta }),
  v.object({
    ...at,
    kind: v.literal("event"),
    peer: text,
    sequence: v.number(),
    happenedAt: v.number(),
    name: text,
    facts: v.record(text, v.union([text, v.number(), v.boolean()])),
  }),
]);
