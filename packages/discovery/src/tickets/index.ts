/**
 * Tickets are signed tokens that say what a node may do. Issue them with {@link issueTicket}, check them with
 * {@link jwtTickets}, and end them early with {@link issueRevocation}. To require proof of the software that a peer
 * runs, use {@link attestedPeers}.
 *
 * Applications import these functions from `mosaik/tickets`.
 *
 * @module
 */

export {
  attestedPeers,
  type EvidenceVerifier,
  evidenceTicket,
  softwareEvidence,
  softwareVerifier,
} from "./attestation.ts";
export { issueRevocation, type RevocationContent } from "./issue-revocation.ts";
export { type IssuedTicket, issueTicket, type TicketContent } from "./issue-ticket.ts";
export { type JwtTicketsOptions, jwtTickets } from "./jwt-tickets.ts";
