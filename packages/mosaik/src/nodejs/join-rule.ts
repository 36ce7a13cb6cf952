import type { AsyncTicketRule } from "@mosaik/transport";

/** The rule of `--admit`: a ticket of the class "join" from any of these issuers. The JWT library is loaded only for it. */
export async function joinRule(issuers: readonly string[]): Promise<AsyncTicketRule> {
  const { jwtTickets } = await import("@mosaik/discovery/tickets");
  return jwtTickets({ issuer: issuers, class: "join" });
}
