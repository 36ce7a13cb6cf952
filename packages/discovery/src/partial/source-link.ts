import type { PeerId } from "@mosaik/primitives";
import { backoffMs, sample } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { viewLimits, watchLimits } from "../config.ts";
import { type WatchLink, type WatchMessage, WatchProtocol } from "../wire.ts";

/** The callbacks of a {@link SourceLink}. */
export interface SourceListener {
  /** The peers with the full catalog that this node knows. */
  candidates(): Iterable<PeerId>;
  /** A link is open; the other end may still refuse it. */
  opened(): void;
  message(from: PeerId, message: WatchMessage): void;
  /** The link has ended. */
  ended(): void;
}

interface Backoff {
  readonly failures: number;
  readonly untilMs: number;
  readonly isBan: boolean;
}

/**
 * The link from a node with a partial catalog to its source, which is a random node with the full
 * catalog. The link is replaced when it ends.
 */
export class SourceLink {
  readonly #context: ServiceContext;
  readonly #listener: SourceListener;
  readonly #backoffs = new Map<PeerId, Backoff>();
  #link: WatchLink | undefined;
  #isOpening = false;
  #closed = false;

  constructor(context: ServiceContext, listener: SourceListener) {
    this.#context = context;
    this.#listener = listener;
  }

  /** The current source, or an empty list if there is no source. */
  get all(): PeerId[] {
    return this.#link === undefined ? [] : [this.#link.peer];
  }

  /** Sends a message. It does nothing if there is no source. */
  send(message: WatchMessage): void {
    this.#link?.send(message);
  }

  /** Asks a peer to be the source, unless there is a source already. */
  fill(): void {
    if (this.#link !== undefined || this.#isOpening || this.#closed) return;
    const nowMs = this.#context.clock.monotonic();
    for (const [peer, { untilMs }] of this.#backoffs) {
      if (untilMs + watchLimits.backoff.longestMs < nowMs) this.#backoffs.delete(peer);
    }
    const ready = [...this.#listener.candidates()].filter((peer) => !this.isWaitedFor(peer));
    for (const peer of sample(this.#context.random, ready, 1)) void this.#open(peer);
  }

  /** Ends the link, so that everything is requested again on the next link. */
  renew(): void {
    this.#link?.close("done");
  }

  /** True for a peer that failed as a source a moment ago. */
  isWaitedFor(peer: PeerId): boolean {
    return (this.#backoffs.get(peer)?.untilMs ?? 0) > this.#context.clock.monotonic();
  }

  /** True for a peer that has recently violated the protocol. */
  isBanned(peer: PeerId): boolean {
    return this.#backoffs.get(peer)?.isBan === true && this.isWaitedFor(peer);
  }

  /** Bans a peer for a while, because it has violated the protocol. */
  ban(peer: PeerId, reason: "forged" | "protocol-violation"): void {
    const { clock, log } = this.#context;
    log.warn("a peer violated the protocol: it is refused for a minute", { peer, reason });
    const untilMs = clock.monotonic() + viewLimits.bannedMs;
    this.#backoffs.set(peer, { failures: 1, untilMs, isBan: true });
    if (this.#link?.peer === peer) this.#link.close(reason);
  }

  /** Called when an unreachable peer is back, so that it may become the source. */
  reunite(peer: PeerId): void {
    this.resetBackoff(peer);
    this.fill();
  }

  /** Forgets that a peer failed as a source, as it has restarted. */
  resetBackoff(peer: PeerId): void {
    if (!this.isBanned(peer)) this.#backoffs.delete(peer);
  }

  /** Closes the link once its pending messages have been sent. */
  close(): void {
    this.#closed = true;
    this.#link?.close("going-away");
  }

  async #open(peer: PeerId): Promise<void> {
    this.#isOpening = true;
    const link = await this.#context.open(WatchProtocol, peer).catch((error: unknown) => {
      this.#context.log.debug("a peer could not be asked for its catalog", { peer, error });
    });
    this.#isOpening = false;
    if (this.#closed) return link?.close("going-away");
    if (link === undefined) return this.#failed(peer);
    this.#link = link;
    this.#listener.opened();
    link.listen({
      message: (message) => this.#listener.message(peer, message),
      closed: () => {
        this.#link = undefined;
        this.#listener.ended();
        this.#failed(peer);
      },
    });
  }

  #failed(peer: PeerId): void {
    const { clock, random } = this.#context;
    const failures = (this.#backoffs.get(peer)?.failures ?? 0) + 1;
    const untilMs = clock.monotonic() + backoffMs(watchLimits.backoff, failures, random);
    if (!this.isBanned(peer)) this.#backoffs.set(peer, { failures, untilMs, isBan: false });
    this.fill();
  }
}
