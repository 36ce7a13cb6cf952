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
  readonly #pipe = new PipeWindow();
  #peer: PeerId | undefined;
  #bytes = 0;
  #bulkBytes = 0;

  /** @param all - the windows of all sessions of this node, to which it adds itself. */
  constructor(clock: Clock, all: WriteWindow[]) {
    this.#clock = clock;
    this.#all = all;
    all.push(this);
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
    // Without equal shares, the session that came first would take back all the room that its answers free.
    return Math.max(bytes, sharers * this.#bytes) < pipeLimits.bytesMax && !link.full;
  }

  begin(id: number, bytes: number, link: KeyspaceLink): Transmission {
    const aheadBytes = this.#bulkBytes;
    this.#peer = link.peer;
    this.#count(bytes, 1);
    return { id, bytes, sentAtMs: this.#clock.monotonic(), aheadBytes };
  }

  /** Learns from the time that a frame has taken until its last outcome. */
  answered({ bytes, sentAtMs, aheadBytes }: Transmission, minRttMs: number): void {
    if (bytes < bulkFrameBytesMin) return;
    const tookMs = this.#clock.monotonic() - sentAtMs;
    this.#pipe.answered({ bytes, tookMs, aheadBytes }, minRttMs);
  }

  /** Call it once for each transmission, however it has ended. */
  end({ bytes }: Transmission): void {
    this.#count(bytes, -1);
  }

  #count(bytes: number, sign: 1 | -1): void {
    this.#bytes += sign * bytes;
    if (bytes >= bulkFrameBytesMin) this.#bulkBytes += sign * bytes;
  }
}
