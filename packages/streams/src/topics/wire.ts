import { defineMessage } from "@mosaik/primitives";
import { defineProtocol, type Link } from "@mosaik/transport";
import * as v from "valibot";
import { itemBytesMax } from "../config.ts";
import { patternsPerMessageMax, subjectLengthMax } from "./config.ts";
import { isPattern } from "./subjects.ts";

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const bytes = (max: number) =>
  v.pipe(
    v.custom<Uint8Array>((input) => input instanceof Uint8Array, "not bytes"),
    v.maxLength(max),
  );
const pattern = v.pipe(v.string(), v.check(isPattern, "not a pattern"));
const patterns = v.pipe(v.array(pattern), v.maxLength(patternsPerMessageMax));

/** How long ago the publisher last published, in milliseconds. Left out if it never has. */
const idleMs = v.optional(count);

const LinkMessage = v.variant("kind", [
  /** The subscriber's first message. `entry` is its signed catalog entry, which the publisher's rules see. */
  v.object({
    kind: v.literal("open"),
    topic: v.pipe(bytes(32), v.length(32)),
    codec: v.pipe(v.string(), v.maxLength(64)),
    entry: bytes(32 * 1024),
    /** The id of a packed form in which the publisher may send any value on this link. */
    form: v.optional(v.pipe(v.string(), v.maxLength(64))),
  }),
  /** From the subscriber: changes of its patterns. `more` is set if the next message continues these changes. */
  v.object({ kind: v.literal("interest"), add: patterns, remove: patterns, more: v.boolean() }),
  /** From the subscriber: it has dispatched messages of this cost. */
  v.object({ kind: v.literal("credit"), bytes: count }),
  /** From the subscriber, once: it discards messages, because the publisher has no right to this subject. */
  v.object({ kind: v.literal("discarded"), subject: pattern }),
  /** The publisher's answer to each `interest`: it has applied the changes. */
  v.object({ kind: v.literal("applied"), idleMs }),
  /** From the publisher: it has dropped this many messages for each of these patterns. */
  v.object({
    kind: v.literal("dropped"),
    counts: v.pipe(v.array(v.tuple([pattern, count])), v.maxLength(patternsPerMessageMax)),
  }),
  /** From the publisher: the subscriber has no right to these patterns. They take effect as soon as it has. */
  v.object({ kind: v.literal("refused"), patterns }),
  /** From the publisher: the subscriber has gained the right to these patterns, which were refused. */
  v.object({ kind: v.literal("granted"), patterns }),
  /** The answer to `open` from a node that has released its idle publisher. Unlike after `end`, it may publish again. */
  v.object({ kind: v.literal("released"), idleMs }),
  /** The publisher's last message. The subscriber closes the link, which confirms that it has received everything. */
  v.object({ kind: v.literal("end"), idleMs }),
]);

/** A message between a subscriber and a publisher. What is published travels as data frames, see `frames.ts`. */
export type LinkMessage = v.InferOutput<typeof LinkMessage>;

/** The largest payload of a data frame: the length of the subject, the subject in UTF-8, and the value. */
export const payloadBytesMax: number = 2 + 3 * subjectLengthMax + itemBytesMax;

/** One link for each topic from a subscribing node, which opens it, to a publishing node. */
export const TopicProtocol = defineProtocol("topics", {
  version: 1,
  message: defineMessage<LinkMessage>("mosaik/topics", {
    maxBytes: 1024 * 1024,
    schema: LinkMessage,
  }),
  maxDataBytes: payloadBytesMax,
  reasons: { "not-found": 200, "not-allowed": 201, "no-capacity": 202, "too-slow": 203 },
});

/** A link of the topics protocol. */
export type TopicLink = Link<LinkMessage, (typeof TopicProtocol)["reasons"]>;

/** The limit of a list that fits into one message. */
export const oneMessage: { readonly itemsMax: number } = { itemsMax: patternsPerMessageMax };
