import { defineMessage } from "@mosaik/primitives";
import { defineProtocol, type Link } from "@mosaik/transport";
import * as v from "valibot";
import { bondLimits, frameBytesMax } from "./config.ts";

const bytes32 = v.pipe(
  v.custom<Uint8Array>((input) => input instanceof Uint8Array, "not bytes"),
  v.length(32),
);

/** First message of the dialler: the announced id of the group, and a fresh nonce. */
const Hello = v.object({
  kind: v.literal("hello"),
  announced: bytes32,
  nonce: bytes32,
  /** Set on a priority link of an existing bond. The nonce is then the receiver's, from the handshake of that bond. */
  isPriority: v.optional(v.boolean()),
});

/** The acceptor's nonce. */
const Challenge = v.object({ kind: v.literal("challenge"), nonce: bytes32 });

/** The dialler's proof, then the acceptor's. */
const Proof = v.object({ kind: v.literal("proof"), proof: bytes32 });

/** Digests of the names in one version of a machine. The names themselves might not fit into a message. */
const OutlineDigest = v.object({
  version: v.number(),
  fields: v.string(),
  commands: v.string(),
  /** True if the sender's state, if it has one, depends on this version. */
  isUsed: v.boolean(),
});

/** Identity of the sender's process, sent once both have proved that they know the key. */
const Introduction = v.object({
  kind: v.literal("introduction"),
  incarnation: v.pipe(v.string(), v.regex(/^[^#]{1,64}$/)),
  memberKind: v.picklist(["data", "observer"]),
  /** The first version and the codecs of the sender's machine. A bond needs the same at both ends. */
  signature: v.string(),
  /** A bond also needs the same outline of each version that both ends know. */
  outlines: v.pipe(v.array(OutlineDigest), v.maxLength(bondLimits.outlinesMax)),
  /** True if the sender has founded or joined an instance of the group. */
  holdsState: v.boolean(),
  /** The latest version of the machine that the sender knows, or its latest level if it has levels (R20). */
  latestVersion: v.number(),
  /** True if the sender should lead only while no normal voter can. */
  isReluctant: v.optional(v.boolean()),
});

/** Peers that the sender has bonds with, sent after each change. */
const Bonds = v.object({
  kind: v.literal("bonds"),
  peers: v.pipe(v.array(bytes32), v.maxLength(bondLimits.bondsMax)),
  /** True while the sender is halted before an entry, and so takes no part in the group. */
  isHalted: v.optional(v.boolean()),
});

const BondMessage = v.variant("kind", [Hello, Challenge, Proof, Introduction, Bonds]);

/** A message on a bond. Everything else travels as data frames, see `peers/frames.ts`. */
export type BondMessage = v.InferOutput<typeof BondMessage>;

/**
 * The protocol between two members of a group: a handshake, then everything else on the same link.
 * Only urgent frames may take another, see `peers/priority-links.ts`.
 * Its version is also the latest feature level that a member knows (R20).
 */
export const GroupProtocol = defineProtocol("groups", {
  version: 1,
  message: defineMessage<BondMessage>("mosaik/groups", {
    maxBytes: 16 * 1_024,
    schema: BondMessage,
  }),
  maxDataBytes: frameBytesMax,
  reasons: {
    /** The acceptor is not in this group, or has banned the dialler. */
    "not-found": 300,
    /** The two peers already have another link. */
    duplicate: 301,
    /** The proof was wrong. */
    "not-proven": 302,
    /** The `allow` option refuses the peer. */
    "not-allowed": 303,
    /** The member left the group, or stopped. */
    left: 304,
    /** The machines of the two peers have different signatures or outlines. */
    "other-signature": 305,
  },
});

/** The protocol that a node speaks: {@link GroupProtocol}, or a made-up later version in tests of upgrades. */
export type GroupProtocol = typeof GroupProtocol;

/** The link under a bond. */
export type GroupLink = Link<BondMessage, typeof GroupProtocol.reasons>;
