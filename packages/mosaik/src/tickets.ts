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
