/**
 * Access control with tickets. A ticket is a signed token that says what a node may do, such as
 * joining the network or writing to a collection. Issue tickets with {@link issueTicket}, verify
 * them with {@link jwtTickets}, and revoke them with {@link issueRevocation}.
 *
 * @module
 */

export {
  attestedPeers,
  type EvidenceVerifier,
  evidenceTicket,
  type IssuedTicket,
  issueRevocation,
  issueTicket,
  type JwtTicketsOptions,
  jwtTickets,
  type RevocationContent,
  softwareEvidence,
  softwareVerifier,
  type TicketContent,
} from "@mosaik/discovery/tickets";
