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
