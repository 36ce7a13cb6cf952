// What the roles agree on, and who may talk to whom.
import { defineFunction, defineStream, type PeerInfo } from "mosaik";
import { jwtTickets } from "mosaik/tickets";
import { defineZone } from "mosaik/zones";
import { z } from "zod";
import { Order, PricedOrder } from "./chain.ts";

export const Orders = defineStream("orders", {
  schema: Order,
  partitionBy: (order) => order.account,
});

/** Resolves when the builders have committed the orders. They ignore an order that they already have. */
export const Submit = defineFunction("submit", {
  input: z.array(PricedOrder),
  output: z.void(),
  idempotent: true,
});

const tagged = (tag: string) => (peer: PeerInfo) => peer.tags.has(tag);

/** Orders are secret until they are in a block. A ticket admits a node, and tags divide the work. */
export const PrivateFlow = defineZone("private-flow", {
  join: jwtTickets({ issuer: setting("FLOW_ISSUER"), class: "private-flow" }),
  produce: tagged("source"),
  consume: tagged("simulator"),
  call: tagged("simulator"),
  serve: tagged("builder"),
});

export function setting(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`${name} is not set: pass a file from setup.ts with --env-file`);
  return value;
}
