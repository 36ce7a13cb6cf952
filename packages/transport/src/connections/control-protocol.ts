import { defineMessage, ok } from "@mosaik/primitives";
import { decodeTotal, layout } from "@mosaik/primitives/internal";
import * as v from "valibot";
import { controlBytesMax, coordinateBytesMax, revocationsAtOnce, ticketLimits } from "../config.ts";
import { defineProtocol } from "../protocol.ts";

const bytes32 = v.pipe(v.instance(Uint8Array), v.length(32));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const flag = v.optional(v.literal(true));
const tickets = v.pipe(
  v.array(v.pipe(v.string(), v.maxLength(ticketLimits.bytesMax))),
  v.maxLength(ticketLimits.countMax),
);
/** A time in milliseconds, up to the year 10889. */
const time = layout.uint(0, 2 ** 48);
/** The sender's network coordinate, if that has moved. */
const coordinate = layout.optional(layout.bytes(coordinateBytesMax));

/** Pings are nearly all that an idle node sends, and a busy node sends many marks, so these messages are binary. */
const binaryMessage = layout.variant("kind", {
  ping: {
    id: layout.uint(),
    /** The round trip of the dialler's previous ping, and its wall clock when the pong arrived. */
    previous: layout.optional(layout.struct({ roundTripMicros: layout.uint(), answeredAt: time })),
    coordinate,
  },
  /** `now` is the sender's wall clock. */
  pong: { id: layout.uint(), now: time, coordinate },
  /** Asks for a `receipt`, by which the sender learns that the bytes before the mark have arrived. */
  mark: {},
  receipt: {},
  /** The sender receives bytes, although the peer's ping or pong is overdue. */
  alive: {},
});

/** A message of {@link ControlProtocol}. */
export type ControlMessage = CborMessage | layout.ValueOf<typeof binaryMessage>;

type CborMessage =
  /** The dialler begins. */
  | { readonly kind: "hello"; readonly network: Uint8Array; readonly nonce: Uint8Array }
  /** The acceptor answers with its own nonce. */
  | { readonly kind: "challenge"; readonly network: Uint8Array; readonly nonce: Uint8Array }
  /** The dialler proves that it knows the secret, and shows its tickets. */
  | {
      readonly kind: "proof";
      readonly proof: Uint8Array;
      readonly tickets?: readonly string[] | undefined;
      /** Set by a command or an inspector, whose connections make no events. */
      readonly tool?: true | undefined;
      /** Set by a node that listens nowhere, whose clock does not count. */
      readonly dialsOnly?: true | undefined;
    }
  /** The acceptor gives its own proof and shows its tickets. Both ends are then admitted. */
  | {
      readonly kind: "welcome";
      readonly proof: Uint8Array;
      readonly tickets?: readonly string[] | undefined;
      /** As in `proof`. Such a node accepts connections through relays. */
      readonly dialsOnly?: true | undefined;
      /** For a dialler that only dials: the sender's wall clock, and how many of its peers agree with it. */
      readonly clock?: { readonly now: number; readonly witnesses: number } | undefined;
    }
  /** The tickets of the sender have changed. */
  | { readonly kind: "tickets"; readonly tickets: readonly string[] }
  /** Signed revocations, to pass on. */
  | { readonly kind: "revocations"; readonly revocations: readonly Uint8Array[] }
  /** The answer: how many of them are in force at the sender. */
  | { readonly kind: "revoked"; readonly count: number }
  /** The sender has timed out the connection, and keeps it only for links that are finishing their work. */
  | { readonly kind: "retire" };

const cborMessage = defineMessage<CborMessage>("mosaik/control", {
  maxBytes: controlBytesMax,
  schema: v.variant("kind", [
    v.object({ kind: v.literal("hello"), network: bytes32, nonce: bytes32 }),
    v.object({ kind: v.literal("challenge"), network: bytes32, nonce: bytes32 }),
    v.object({
      kind: v.literal("proof"),
      proof: bytes32,
      tickets: v.optional(tickets),
      tool: flag,
      dialsOnly: flag,
    }),
    v.object({
      kind: v.literal("welcome"),
      proof: bytes32,
      tickets: v.optional(tickets),
      dialsOnly: flag,
      clock: v.optional(v.object({ now: v.pipe(count, v.maxValue(2 ** 47)), witnesses: count })),
    }),
    v.object({ kind: v.literal("tickets"), tickets }),
    v.object({
      kind: v.literal("revocations"),
      revocations: v.pipe(v.array(v.instance(Uint8Array)), v.maxLength(revocationsAtOnce)),
    }),
    v.object({ kind: v.literal("revoked"), count }),
    v.object({ kind: v.literal("retire") }),
  ]),
});

/**
 * The control protocol handles admission, pings and receipts. Each connection has one such link, which the
 * dialler opens.
 */
export const ControlProtocol = defineProtocol<ControlMessage>("control", {
  version: 1,
  runOnLimitedConnection: true,
  message: {
    ...cborMessage,
    encode(message) {
      switch (message.kind) {
        case "ping":
        case "pong":
        case "mark":
        case "receipt":
        case "alive":
          return layout.encode(binaryMessage, message);
        default:
          return cborMessage.encode(message);
      }
    },
    decode(bytes) {
      // The first byte tells the two formats apart, because no map in CBOR begins with a number this small.
      const message = decodeTotal(bytes, binaryMessage.read, "ignored");
      return message === undefined ? cborMessage.decode(bytes) : ok(message);
    },
  },
});
