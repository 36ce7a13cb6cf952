import type { Clock, PeerId } from "@mosaik/primitives";
import { decodeUtf8 } from "@mosaik/primitives/internal";
import { fromBase64Url } from "../base64url.ts";
import { clocksAgreeMs } from "../config.ts";
import type { ProblemReporter } from "../diagnostics/problem.ts";
import { ClockRefusesTicket } from "../problems.ts";

/**
 * Reports that a node which only dials refuses a ticket because of its own clock. Nothing else warns of such a clock.
 * The node cannot judge tickets by a peer's time instead, because the holder of an expired ticket would choose it.
 */
export class TicketClock {
  /** The clock of the listening peer that this node has dialled last, even if it has refused that peer. */
  reference: { readonly aheadMs: number | undefined } | undefined;
  readonly #clock: Clock;
  readonly #problems: ProblemReporter;
  #last: { peer: PeerId; tickets: readonly string[]; message: string } | undefined;

  constructor(clock: Clock, problems: ProblemReporter) {
    this.#clock = clock;
    this.#problems = problems;
  }

  /** Notes that a rule has refused a peer with these tickets. */
  refused(peer: PeerId, tickets: readonly string[]): void {
    const aheadMs = this.reference?.aheadMs ?? 0;
    if (!this.#misjudges(tickets)) return;
    const difference = `${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs < 0 ? "ahead" : "behind"}`;
    const message = `this node refuses a peer's ticket by the clock of this device, which is ${difference}: set its date and time`;
    this.#last = { peer, tickets, message };
    this.#problems.set(ClockRefusesTicket, {}, message);
  }

  /** Explains the refusal of a peer that has just happened, if the clock is its cause. */
  explain(peer: PeerId): string | undefined {
    return this.#last?.peer === peer ? this.#last.message : undefined;
  }

  /** Withdraws the problem once both clocks lead to the same verdict. */
  review(): void {
    if (this.#last === undefined || this.#misjudges(this.#last.tickets)) return;
    this.#last = undefined;
    this.#problems.clear(ClockRefusesTicket);
  }

  #misjudges(tickets: readonly string[]): boolean {
    const aheadMs = this.reference?.aheadMs ?? 0;
    if (Math.abs(aheadMs) <= clocksAgreeMs) return false;
    const nowMs = this.#clock.now();
    return tickets.some((ticket) => {
      try {
        const claims = fromBase64Url(ticket.split(".")[1] ?? "") ?? new Uint8Array(0);
        const { nbf = 0, exp } = JSON.parse(decodeUtf8(claims));
        const isValidAt = (ms: number): boolean => nbf * 1_000 <= ms && ms < exp * 1_000;
        return isValidAt(nowMs + aheadMs) && !isValidAt(nowMs);
      } catch {
        return true; // It is no JWT, so only its rule knows when it is valid.
      }
    });
  }
}
