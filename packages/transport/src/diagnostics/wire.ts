import { defineMessage } from "@mosaik/primitives";
import * as v from "valibot";
import { diagnosticsLimits } from "../config.ts";
import { defineProtocol, type Link } from "../protocol.ts";
import type { Delta, Plain } from "./delta.ts";

const bytes32 = v.custom<Uint8Array>((it) => it instanceof Uint8Array && it.byteLength === 32);
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const version = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(0xffff));
const name = v.pipe(v.string(), v.minLength(1), v.maxLength(160));
const text = v.pipe(v.string(), v.maxLength(512));
// Whatever CBOR decodes is plain, and the section's schema checks the rest. The input is typed as
// `unknown` because of Valibot 1.6.0: `v.optional` of a recursive input type compiles, but TypeScript
// 6.0 and 7.1 reject its declaration as infinitely deep, for users who do not set `skipLibCheck`.
const plain: v.GenericSchema<unknown, Plain> = v.custom<Plain>(() => true);
const listed = v.pipe(
  v.array(v.object({ name, version })),
  v.maxLength(diagnosticsLimits.sectionsMax),
);
const delta: v.GenericSchema<unknown, Delta> = v.union([
  v.object({ to: plain }),
  v.object({
    gone: v.optional(v.array(v.string())),
    parts: v.record(
      v.string(),
      v.lazy(() => delta),
    ),
  }),
]);
const factText = v.pipe(v.string(), v.maxLength(diagnosticsLimits.factLengthMax));
const event = v.object({
  sequence: count,
  at: v.number(),
  name,
  facts: v.record(name, v.union([factText, v.number(), v.boolean()])),
});

/** The reasons for which requests fail. */
export const failures = [
  /** The section or action does not exist, or has another version. */
  "unknown",
  /** The client lacks a grant, which the text names. */
  "refused",
  /** The request does not match the schema. */
  "malformed",
  /** The node failed to answer. */
  "failed",
  /** The answer is too large for one message: request a part. */
  "too-large",
  /** Too many requests at once. */
  "busy",
  /** The action needs another release or version than the node has. */
  "incompatible",
] as const;

const id = { id: count };
const schema = v.variant("kind", [
  // The client begins, and the node answers with a nonce of its own.
  v.object({
    kind: v.literal("hello"),
    nonce: bytes32,
    // The client wants the diagnostics of this other peer.
    to: v.optional(v.pipe(v.string(), v.length(64))),
    // The sender speaks for such a client.
    isForwarded: v.optional(v.boolean()),
  }),
  v.object({ kind: v.literal("challenge"), nonce: bytes32 }),
  // A client proves up to two keys.
  v.object({
    kind: v.literal("enter"),
    proof: v.optional(bytes32),
    secondProof: v.optional(bytes32),
  }),
  v.object({
    kind: v.literal("welcome"),
    mayAct: v.boolean(),
    mayReadData: v.boolean(),
    // These are about what the key of a group or the rules of a stream protect.
    mayActOnRestricted: v.boolean(),
    mayReadRestricted: v.boolean(),
    sections: listed,
    actions: listed,
  }),
  // Requests.
  v.object({ kind: v.literal("read"), ...id, name, version, query: v.optional(plain) }),
  v.object({
    kind: v.literal("follow"),
    ...id,
    name,
    version,
    query: v.optional(plain),
    everyMs: count,
  }),
  v.object({ kind: v.literal("act"), ...id, name, version, input: v.optional(plain) }),
  v.object({ kind: v.literal("events"), ...id, after: count }),
  v.object({ kind: v.literal("stop"), ...id }),
  // A transfer is an action with a stream of bytes, which travel in data frames until the answer or `stop`.
  v.object({ kind: v.literal("transfer"), ...id, name, version, input: v.optional(plain) }),
  // The reader of a transfer has dealt with a part, whose cost is its length plus 32.
  v.object({ kind: v.literal("credit"), ...id, cost: v.pipe(count, v.minValue(1)) }),
  // Answers.
  v.object({ kind: v.literal("value"), ...id, value: v.optional(plain) }),
  v.object({ kind: v.literal("delta"), ...id, delta }),
  v.object({ kind: v.literal("happened"), ...id, missed: count, events: v.array(event) }),
  v.object({ kind: v.literal("failed"), ...id, why: v.picklist(failures), text }),
]);

/** A message of {@link DiagnosticsProtocol}. */
export type DiagnosticsMessage = v.InferOutput<typeof schema>;

/** The message with the proofs of a client. */
export type EnterMessage = Extract<DiagnosticsMessage, { kind: "enter" }>;

/** A data frame has the id of its transfer in this many bytes, big-endian, and then a part of the stream. */
export const transferIdBytes = 4;

/** The close reasons of this protocol, in addition to the common reasons. */
const reasons = {
  refused: 100,
  /** The peer to which the link was to be forwarded has no diagnostics service. */
  unserved: 101,
} as const;

/** The diagnostics protocol: the client opens the link. */
export const DiagnosticsProtocol = defineProtocol("diagnostics", {
  version: 1,
  runOnLimitedConnection: true,
  maxDataBytes: transferIdBytes + diagnosticsLimits.transferPartBytesMax,
  message: defineMessage<DiagnosticsMessage>("mosaik/diagnostics", {
    maxBytes: diagnosticsLimits.messageBytesMax,
    schema,
  }),
  reasons,
});

/** A link between a diagnostics client and a node. */
export type DiagnosticsLink = Link<DiagnosticsMessage, typeof reasons>;
