import { defineMessage } from "@mosaik/primitives";
import { defineProtocol, type Link } from "@mosaik/transport";
import * as v from "valibot";
import { keysMax } from "./config.ts";

const bytes = (min: number, max: number = min) =>
  v.pipe(
    v.custom<Uint8Array>((input) => input instanceof Uint8Array, "not bytes"),
    v.minLength(min),
    v.maxLength(max),
  );

const Key = v.object({ id: bytes(8), secret: bytes(32) });

/** A key of a zone. Its id begins whatever is encrypted with it. */
export type ZoneKey = v.InferOutput<typeof Key>;

const keys = v.pipe(v.array(Key), v.maxLength(keysMax));

/**
 * First message from a member to the coordinator of a zone: the member's signed catalog entry, which the zone's rule
 * needs, the keys that it has, and the id of the one that it uses.
 */
const Join = v.object({
  kind: v.literal("join"),
  zone: bytes(32),
  entry: bytes(1, 32 * 1024),
  current: v.optional(bytes(8)),
  keys,
});

/** From the coordinator to a member, at first and after every change: all keys, and the id of the one to use. */
const Keys = v.object({ kind: v.literal("keys"), current: bytes(8), keys });

const ZoneMessage = v.variant("kind", [Join, Keys]);

/** A message between a member of a zone and its coordinator. */
export type ZoneMessage = v.InferOutput<typeof ZoneMessage>;

/** The protocol by which members of a zone get its keys. The link stays open for as long as they are members. */
export const ZoneProtocol = defineProtocol("zones", {
  version: 1,
  message: defineMessage<ZoneMessage>("mosaik/zones", {
    bytesMax: 96 * 1024,
    schema: ZoneMessage,
  }),
  reasons: {
    /** The rule of the zone does not allow the peer. */
    "not-allowed": 600,
    /** Another member gives out the keys, or the node is not in the zone. */
    "not-coordinator": 601,
  },
});

/** A link of the protocol of zones. */
export type ZoneLink = Link<ZoneMessage, (typeof ZoneProtocol)["reasons"]>;
