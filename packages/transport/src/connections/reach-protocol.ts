import { defineMessage } from "@mosaik/primitives";
import * as v from "valibot";
import { announcedAddressesMax, reachabilityLimits } from "../config.ts";
import { defineProtocol } from "../protocol.ts";

const address = v.pipe(v.string(), v.maxLength(512));

/** A node asks a peer to dial it. */
export interface DialBackRequest {
  readonly addresses: readonly string[];
  /** One address of each listener. The peer also dials their ports at the host at which it sees the node. */
  readonly listeners: readonly string[];
  /** True if the node would use the peer as a relay, should the dial fail. */
  readonly wantsRelay: boolean;
}

/** The result of that dial. The peer keeps the new connection open until the node closes the link. */
export interface DialBackAnswer {
  /** The address at which the node has answered. It is absent if the dial has failed. */
  readonly reachedAt?: string | undefined;
  /** True if the peer could not reach the node, and so offers to relay for it. */
  readonly relays: boolean;
  /** The address from which the peer sees the node connect. Behind a NAT, this is the NAT's address. */
  readonly seenAt?: string | undefined;
}

/** The messages of {@link ReachProtocol}. */
export type ReachMessage =
  | ({ readonly kind: "dial" } & DialBackRequest)
  | ({ readonly kind: "dialled" } & DialBackAnswer)
  /** The sender has relayed as many bytes as it may, and closes the connections that ran through it. */
  | { readonly kind: "exhausted"; readonly resumesInMs: number };

/** The protocol by which a node learns whether others can dial it. */
export const ReachProtocol = defineProtocol<ReachMessage>("reach", {
  version: 1,
  message: defineMessage<ReachMessage>("mosaik/reach", {
    maxBytes: 16 * 1024,
    schema: v.variant("kind", [
      v.object({
        kind: v.literal("dial"),
        addresses: v.pipe(v.array(address), v.maxLength(announcedAddressesMax)),
        listeners: v.pipe(v.array(address), v.maxLength(reachabilityLimits.listenersMax)),
        wantsRelay: v.boolean(),
      }),
      v.object({
        kind: v.literal("dialled"),
        reachedAt: v.optional(address),
        relays: v.boolean(),
        seenAt: v.optional(address),
      }),
      v.object({
        kind: v.literal("exhausted"),
        resumesInMs: v.pipe(v.number(), v.minValue(0), v.maxValue(86_400_000)),
      }),
    ]),
  }),
});
