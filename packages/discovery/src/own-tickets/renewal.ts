import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { sameTexts } from "../catalog/entry.ts";
import { TicketsUnreadable } from "../problems.ts";
import { parseJwtPart } from "./jwt.ts";
import { isWholeJwt } from "./ticket-file.ts";

type Tickets = readonly string[];

/**
 * Follows the `tickets` option of a node, if it is a function. Polling finds a file however it was
 * replaced, whereas a watcher loses a file that is renamed or whose symbolic link is swapped.
 */
export class TicketRenewal {
  readonly #context: ServiceContext;
  readonly #replace: (before: Tickets, after: Tickets) => void;
  readonly #problems: ProblemReporter;
  #shown: Tickets;
  #lastRead: Tickets;
  #failures = 0;
  #isReading = false;
  #closed = false;

  constructor(context: ServiceContext, replace: (before: Tickets, after: Tickets) => void) {
    this.#context = context;
    this.#replace = replace;
    this.#problems = context.diagnostics.problems();
    this.#shown = context.tickets;
    this.#lastRead = context.tickets;
  }

  /** Reads the tickets again. Call it every second. It never rejects. */
  async review(): Promise<void> {
    const { readTickets } = this.#context;
    if (readTickets === undefined || this.#isReading) return;
    this.#isReading = true;
    try {
      const tickets = await readTickets();
      if (!this.#closed) this.#take(tickets);
    } catch (error) {
      // A single failure may be a file that was being replaced.
      if (this.#closed || ++this.#failures < 2) return;
      const message = "this node cannot use its new tickets, and keeps the tickets that it has";
      this.#problems.set(TicketsUnreadable, {}, message, { error });
    } finally {
      this.#isReading = false;
    }
  }

  close(): void {
    this.#closed = true;
  }

  #take(tickets: Tickets): void {
    // A file that is being written may end after any line, so a list counts once it was read twice.
    const isSettled = sameTexts(tickets, this.#lastRead);
    this.#lastRead = tickets;
    if (!isSettled) return;
    if (!sameTexts(tickets, this.#shown)) {
      // A failed `issue > file` leaves an empty file, an error message or a part of a ticket behind.
      if (tickets.length === 0) throw new RangeError("the list of tickets is empty");
      if (this.#shown.some(isWholeJwt) && !tickets.some(isWholeJwt)) {
        throw new RangeError(
          "the new list of tickets has no complete JWT, so it cannot replace a JWT",
        );
      }
      const isForAnother = (ticket: string): boolean => {
        const holder = parseJwtPart(ticket.split(".")[1])?.["sub"];
        return holder !== undefined && holder !== this.#context.peer;
      };
      if (tickets.every(isForAnother) && !this.#shown.every(isForAnother))
        throw new RangeError("the new tickets were issued to another node");
      this.#replace(this.#shown, tickets);
      this.#shown = tickets;
      this.#context.log.info("this node shows new tickets", { count: tickets.length });
    }
    this.#failures = 0;
    this.#problems.clear(TicketsUnreadable);
  }
}
