import { networkId } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { expect, test } from "vitest";
import { signedTicket } from "../../test/signed-ticket.ts";
import { operatorUntil } from "./operators.ts";

const identityOf = (byte: number) => ed25519.identity(new Uint8Array(32).fill(byte));
const [authority, holder, other] = [identityOf(1), identityOf(2), identityOf(3)];
const trusted = { network: networkId("shop"), authorities: [authority.peer], ed25519 };
const claims = {
  iss: authority.peer,
  sub: holder.peer,
  network: "shop",
  grants: ["operate:node"],
  exp: 60,
};
const changed = (changes: object): string => signedTicket(authority, { ...claims, ...changes });

test.each(["operate:node", "*"])(
  "an authority's ticket with the grant %s appoints an operator",
  (grant) => {
    expect(operatorUntil(changed({ grants: [grant] }), holder.peer, trusted)).toBe(60_000);
  },
);

test.each(
  Object.entries({
    "of another issuer": signedTicket(other, { ...claims, iss: other.peer }),
    "that its holder has signed": signedTicket(holder, claims),
    "without a signature": signedTicket(authority, claims, "none").replace(/[^.]*$/, ""),
    "with a further part": `${changed({})}.more`,
    "for another peer": changed({ sub: other.peer }),
    "for any peer": changed({ sub: undefined }),
    "for another network": changed({ network: "staging" }),
    "for a network without a name": changed({ network: "" }),
    "for any network": changed({ network: undefined }),
    "for an audience": changed({ aud: "billing" }),
    "with other grants": changed({ grants: ["keep:data"] }),
    "that never expires": changed({ exp: undefined }),
    "that is no JWT": "a.b.c",
  }),
)("a ticket %s appoints no operator", (_, ticket) => {
  expect(operatorUntil(ticket, holder.peer, trusted)).toBe(0);
});
