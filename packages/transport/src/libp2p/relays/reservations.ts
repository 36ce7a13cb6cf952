import type { Clock, Logger, Random, Timer } from "@mosaik/primitives";
import { backoffMs } from "@mosaik/primitives/internal";
import { knownRelaysMax, relaysMax, reservationBackoff } from "../options.ts";

/** A connection to a peer that may be a relay. */
export interface RelayCandidate {
  /** The peer's id in libp2p's notation. */
  readonly relay: string;
  /** Requests a reservation on this connection, and resolves with its addresses. It has a timeout. */
  reserve(): Promise<readonly string[]>;
}

/** Options of {@link Reservations}. */
export interface ReservationsInit {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Which peers are asked: all of them, or only those that have offered to relay. */
  readonly asks: "all" | "known-relays";
  /** Called when a reservation was made or lost. */
  readonly changed: () => void;
}

type Request =
  | { readonly state: "ready" | "asking"; readonly failures: number }
  | { readonly state: "waiting"; readonly failures: number; readonly timer: Timer }
  | { readonly state: "held"; readonly addresses: readonly string[] };

/**
 * Keeps reservations at {@link relaysMax} relays, and goes on asking while there are fewer. No refusal
 * is final, because a relay may be full, or may not have started yet. A reservation and a backoff both
 * belong to one connection, and end with it.
 */
export class Reservations {
  readonly #init: ReservationsInit;
  readonly #requests = new Map<RelayCandidate, Request>();
  /** The peers that have offered or granted a reservation, the latest last. */
  readonly #knownRelays = new Set<string>();
  #closed = false;

  constructor(init: ReservationsInit) {
    this.#init = init;
  }

  /** The relayed addresses of this node. */
  get addresses(): readonly string[] {
    return [...this.#requests.values()].flatMap((request) =>
      request.state === "held" ? request.addresses : [],
    );
  }

  /** True if this node has a reservation at a relay. */
  has(relay: string): boolean {
    return this.#relaysThatAre("held").includes(relay);
  }

  /** Adds a connection whose peer has been admitted. */
  add(candidate: RelayCandidate): void {
    this.#requests.set(candidate, { state: "ready", failures: 0 });
    this.#fill();
  }

  /** Removes a connection that has closed. */
  remove(candidate: RelayCandidate): void {
    const request = this.#requests.get(candidate);
    this.#requests.delete(candidate);
    if (request?.state === "waiting") request.timer.cancel();
    if (request?.state === "held") this.#init.changed();
    this.#fill();
  }

  /** Notes that a peer offers to relay. Its relay is running now, so its backoff ends. */
  offered(relay: string): void {
    this.#remember(relay);
    for (const [candidate, request] of this.#requests) {
      if (candidate.relay !== relay || request.state !== "waiting") continue;
      request.timer.cancel();
      this.#requests.set(candidate, { state: "ready", failures: 0 });
    }
    this.#fill();
  }

  close(): void {
    this.#closed = true;
    for (const candidate of this.#requests.keys()) this.remove(candidate);
  }

  #fill(): void {
    if (this.#closed) return;
    // Running requests count, because a surplus reservation could not be given back.
    const taken = new Set([...this.#relaysThatAre("held"), ...this.#relaysThatAre("asking")]);
    const ready = [...this.#requests].flatMap(([candidate, request]) =>
      request.state === "ready" ? [{ candidate, failures: request.failures }] : [],
    );
    // Peers that never answer must not take all turns.
    ready.sort((a, b) => a.failures - b.failures);
    for (const { candidate, failures } of ready) {
      if (taken.size >= relaysMax) return;
      const isWanted = this.#init.asks === "all" || this.#knownRelays.has(candidate.relay);
      if (!isWanted || taken.has(candidate.relay)) continue;
      taken.add(candidate.relay);
      this.#requests.set(candidate, { state: "asking", failures });
      candidate.reserve().then(
        (addresses) => this.#granted(candidate, addresses),
        (error) => this.#failed(candidate, failures + 1, error),
      );
    }
  }

  #granted(candidate: RelayCandidate, addresses: readonly string[]): void {
    if (!this.#requests.has(candidate)) return; // the connection has closed meanwhile
    this.#remember(candidate.relay);
    this.#requests.set(candidate, { state: "held", addresses });
    this.#init.changed();
  }

  #failed(candidate: RelayCandidate, failures: number, error: unknown): void {
    if (!this.#requests.has(candidate)) return; // the connection has closed meanwhile
    const { clock, random, log } = this.#init;
    const { relay } = candidate;
    log.debug("no reservation at a peer: it may not be a relay", { relay, error });
    const policy = reservationBackoff[this.#knownRelays.has(relay) ? "knownRelay" : "otherPeer"];
    const timer = clock.after(backoffMs(policy, failures, random), () => {
      this.#requests.set(candidate, { state: "ready", failures });
      this.#fill();
    });
    this.#requests.set(candidate, { state: "waiting", failures, timer });
    this.#fill();
  }

  #relaysThatAre(state: Request["state"]): string[] {
    return [...this.#requests].flatMap(([{ relay }, request]) =>
      request.state === state ? [relay] : [],
    );
  }

  #remember(relay: string): void {
    this.#knownRelays.delete(relay);
    this.#knownRelays.add(relay);
    for (const old of [...this.#knownRelays].slice(0, -knownRelaysMax)) {
      this.#knownRelays.delete(old);
    }
  }
}
