import { ed25519 } from "@mosaik/primitives/system";
import { issueTicket } from "mosaik/tickets";
import type { Context } from "../context.ts";

const secretKey = new Uint8Array(32).fill(1);

export const context = {
  /** The secret key of an issuer of tickets. */
  secretKey: () => secretKey,
  /** The peer id of `secretKey`. */
  issuer: () => ed25519.identity(secretKey).peer,
  /** The id of some other node. */
  peer: () => ed25519.identity(new Uint8Array(32).fill(2)).peer,
  /** A valid ticket for `node`. */
  ticket: async ({ network, peer }) => (await issueTicket({ secretKey, network, peer })).ticket,
} satisfies Context;
