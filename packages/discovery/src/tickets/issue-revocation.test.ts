import { networkId } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import { expect, it } from "vitest";
import { decodeRevocation, Revocations } from "../../../transport/src/access/revocations.ts";
import { issueRevocation, issueTicket } from "./index.ts";

const secretKey = new Uint8Array(32).fill(1);
const { peer } = ed25519.identity(secretKey);
const network = "test";
const yearMs = 365 * 86_400_000;

function obeying(revocation: string): Revocations {
  const revocations = new Revocations({
    network: networkId(network),
    authorities: [peer],
    ed25519,
  });
  revocations.add(decodeRevocation(revocation) ?? new Uint8Array(), Date.now());
  return revocations;
}

it("a ban does not end unless it was given a lifetime", () => {
  const revocations = obeying(issueRevocation({ secretKey, network, peer }));
  expect(revocations.isBanned(peer, Date.now() + 100 * yearMs)).toBe(true);
});

it("the revocation of a ticket lasts as long as the ticket, and then frees its place", async () => {
  const { ticket, expiresAt } = await issueTicket({
    secretKey,
    network,
    peer,
    lifetimeMs: 5 * yearMs,
  });
  const revocations = obeying(issueRevocation({ secretKey, network, ticket }));
  expect(revocations.withoutRevoked([ticket], expiresAt.getTime())).toEqual([]);
  expect(revocations.withoutRevoked([ticket], expiresAt.getTime() + yearMs)).toEqual([ticket]);
});
