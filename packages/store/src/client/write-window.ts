import type { Clock, PeerId } from "@mosaik/primitives";
import { bulkFrameBytesMin, pipeLimits } from "../config.ts";
import type { KeyspaceLink } from "../engine/wire.ts";
import { PipeWindow } from "./pipe-window.ts";

/** One transmission of a frame that has no answer yet. */
export interface Transmission {
  readonly id: number;
  readonly bytes: number;
  readonly sentAtMs: number;
  /** The bytes of the large frames that were unanswered then. */
  readonly aheadBytes: number;
}

/**
 * Counts the bytes that a session has under way, and decides whether it may send more. The sessions of all spaces
 * share `pipeLimits.bytesMax` if their links lead to the same data node.
 */
export class WriteWindow {
  readonly #clock: Clock;
  readonly #all: readonly WriteWindow[];
  readonly #shortestLeaseMs: () => number;
  readonly #pipe = new PipeWindow();
  #peer: PeerId | undefined;
  #bytes = 0;
  #bulkBytes = 0;
  /** The size of the latest large frame. */
  #frameBytes = 0;
  #answeredAtMs = Number.NEGATIVE_INFINITY;
  #backlogUntilMs = Number.NEGATIVE_INFINITY;

  /** @param all - the windows of all sessions of this node, to which it adds itself. */
  constructor(clock: Clock, all: WriteWindow[], shortestLeaseMs: () => number) {
    this.#shortestLeaseMs = shortestLeaseMs;
    this.#clock = clock;
    this.#all = all;
    all.push(this);
  }

  /**
   * True while a link that has slowed down should still be working off earlier frames. All later requests wait behind
   * them. So do the receipts that the data node needs in order to send, so it may be silent meanwhile.
   */
  get hasBacklog(): boolean {
    return this.#clock.monotonic() < this.#backlogUntilMs;
  }

  /** @param bytesMin - what the session may have under way even if the link has not proved to carry that much. */
  hasRoom(link: KeyspaceLink, bytesMin: number): boolean {
    if (this.#bytes >= Math.max(bytesMin, this.#pipe.bytes)) return false;
    let bytes = this.#bytes;
    let sharers = 1;
    for (const other of this.#all) {
      if (other === this || other.#peer !== link.peer) continue;
      bytes += other.#bytes;
      if (other.#bulkBytes > 0) sharers++;
    }
    if (this.#bytes >= bytesMin && !this.#keepsLeases(bytes)) return false;
    // Without equal shares, the session that came first would take back all the room that its answers free.
    return Math.max(bytes, sharers * this.#bytes) < pipeLimits.bytesMax && !link.full;
  }

  begin(id: number, bytes: number, link: KeyspaceLink): Transmission {
    const aheadBytes = this.#bulkBytes;
    this.#peer = link.peer;
    if (bytes >= bulkFrameBytesMin) this.#frameBytes = bytes;
    this.#count(bytes, 1);
    return { id, bytes, sentAtMs: this.#clock.monotonic(), aheadBytes };
  }

  /** Learns from the time that a frame has taken until its last outcome. */
  answered({ bytes, sentAtMs, aheadBytes }: Transmission, minRttMs: number): void {
    if (bytes < bulkFrameBytesMin) return;
    const nowMs = this.#clock.monotonic();
    const tookMs = nowMs - sentAtMs;
    const msPerByte = (nowMs - Math.max(sentAtMs, this.#answeredAtMs)) / bytes;
    const backlogMs = Math.min(msPerByte * (this.#bulkBytes - bytes), pipeLimits.backlogMs.max);
    this.#answeredAtMs = nowMs;
    if (backlogMs >= pipeLimits.backlogMs.min) this.#backlogUntilMs = nowMs + backlogMs;
    // Late answers come in bunches, so only a prompt answer shows that a backlog is gone.
    else if (tookMs < pipeLimits.backlogMs.min) this.#backlogUntilMs = nowMs;
    this.#pipe.answered({ bytes, tookMs, aheadBytes }, minRttMs);
  }

  /** Call it once for each transmission, however it has ended. */
  end({ bytes }: Transmission): void {
    this.#count(bytes, -1);
    if (this.#bulkBytes === 0) this.#backlogUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Whether the node's leases would outlast a collapse of the link, with a further frame like the latest under way. */
  #keepsLeases(bytes: number): boolean {
    const leaseMs = Math.min(...this.#all.map((one) => one.#shortestLeaseMs()));
    return this.#pipe.keepsLease(bytes + this.#frameBytes, leaseMs);
  }

  #count(bytes: number, sign: 1 | -1): void {
    this.#bytes += sign * bytes;
    if (bytes >= bulkFrameBytesMin) this.#bulkBytes += sign * bytes;
  }
}
