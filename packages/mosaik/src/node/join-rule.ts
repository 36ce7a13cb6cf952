import type { TicketRule } from "@mosaik/transport";

/** The rule of `--admit`: a ticket of the class "join" from this issuer. The JWT library is loaded only for it. */
export async function joinRule(issuer: string): Promise<TicketRule> {
  const { jwtTickets } = await import("@mosaik/discovery/tickets");
  return jwtTickets({ issuer, class: "join" });
}
