import { formatIsoTime } from "@mosaik/primitives/internal";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { ticketId } from "@mosaik/transport/internal";
import { ticketWarning } from "../config.ts";
import { TicketExpired, TicketExpiring } from "../problems.ts";
import { parseJwtPart } from "./jwt.ts";

/** What a JWT says about itself. Times are in milliseconds since 1970. */
interface TicketTerms {
  readonly ticket: string;
  /** The claims by which a rule decides whether the ticket is meant for it. */
  readonly purpose: string;
  readonly label: string;
  readonly grants: readonly unknown[];
  readonly validFrom: number;
  readonly warnAt: number;
  readonly expiresAt: number;
}

/** Reports the tickets of this node that expire soon or have expired, unless they were renewed. */
export class TicketExpiry {
  readonly #context: ServiceContext;
  readonly #problems: ProblemReporter;
  #terms = new Map<string, TicketTerms | undefined>();

  constructor(context: ServiceContext) {
    this.#context = context;
    this.#problems = context.diagnostics.problems();
  }

  /** Call it every second, with the tickets that the node shows and the time by which its peers judge them. */
  review(tickets: readonly string[], now: number): void {
    const known = this.#terms;
    if (tickets.length === 0 && known.size === 0) return;
    this.#terms = new Map(
      tickets.map((each) => [each, known.has(each) ? known.get(each) : termsOf(each, now)]),
    );
    const all = [...this.#terms.values()].filter((terms) => terms !== undefined);
    this.#problems.replace(() => {
      for (const { ticket, purpose, label, grants, warnAt, expiresAt } of all) {
        const isRenewal = (next: TicketTerms): boolean =>
          next.purpose === purpose &&
          next.expiresAt > expiresAt &&
          next.validFrom <= Math.max(now, expiresAt) &&
          grants.every((grant) => next.grants.includes(grant)) &&
          !this.#context.isRevoked(next.ticket);
        if (now < warnAt || all.some(isRenewal)) continue;
        const isOver = now >= expiresAt;
        const message = `this node's ${label} ${isOver ? "expired" : "expires"} at ${formatIsoTime(expiresAt)}: ${TicketExpired.remedy}`;
        const problem = isOver ? TicketExpired : TicketExpiring;
        this.#problems.set(problem, { id: ticketId(ticket) }, message);
      }
    });
  }
}

/** True if a ticket is a JWT whose `exp` has passed. */
export function hasExpired(ticket: string, now: number): boolean {
  const terms = termsOf(ticket, now);
  return terms !== undefined && terms.expiresAt <= now;
}

/** Returns `undefined` for a ticket that is not a JWT: only its rule knows when it expires. */
function termsOf(ticket: string, now: number): TicketTerms | undefined {
  const claims = parseJwtPart(ticket.split(".")[1]) ?? {};
  const { iss, sub, aud, network, class: kind, grants, iat, nbf, exp } = claims;
  const expiresAt = timeOf(exp);
  if (expiresAt === undefined) return undefined;
  const { lifetimeFraction, minMs, maxMs } = ticketWarning;
  const lifetimeMs = expiresAt - (timeOf(iat) ?? now);
  return {
    ticket,
    purpose: JSON.stringify([iss, sub, aud, network, kind]),
    label: typeof kind === "string" ? `ticket of the class "${kind}"` : "ticket",
    grants: Array.isArray(grants) ? grants : [],
    validFrom: timeOf(nbf) ?? 0,
    warnAt: expiresAt - Math.min(maxMs, Math.max(minMs, lifetimeMs * lifetimeFraction)),
    expiresAt,
  };
}

function timeOf(seconds: unknown): number | undefined {
  return typeof seconds === "number" ? Math.max(0, seconds * 1_000) : undefined;
}
