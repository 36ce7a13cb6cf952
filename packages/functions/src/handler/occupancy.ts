import type { PeerId } from "@mosaik/primitives";
import { invariant } from "@mosaik/primitives/internal";

/** The resources that the calls of a function use. */
export interface Load {
  /** Calls that run. */
  running: number;
  /** Calls that wait for `allow` to decide about their caller. */
  deciding: number;
  /** Calls that wait for their turn in an overload. */
  queued: number;
  /** Generators that still wait although their calls have ended. */
  abandoned: number;
  /** The encoded inputs of the calls that run or wait, in bytes. */
  inputBytes: number;
}

const noLoad: Readonly<Load> = { running: 0, deciding: 0, queued: 0, abandoned: 0, inputBytes: 0 };

/**
 * Counts the resources that calls use, in total and for each caller, so that one caller cannot take
 * them all.
 */
export class Occupancy {
  readonly #limits: Load;
  readonly #limitsPerPeer: Load;
  readonly #total = { ...noLoad };
  readonly #byPeer = new Map<PeerId, Load>();

  constructor(limits: Load, limitsPerPeer: Load) {
    this.#limits = limits;
    this.#limitsPerPeer = limitsPerPeer;
  }

  get total(): Readonly<Load> {
    return this.#total;
  }

  /** True if a peer may occupy some more of a resource. */
  hasRoom(peer: PeerId, resource: keyof Load, amount: number): boolean {
    const ofPeer = this.#byPeer.get(peer) ?? noLoad;
    return (
      this.#total[resource] + amount <= this.#limits[resource] &&
      ofPeer[resource] + amount <= this.#limitsPerPeer[resource]
    );
  }

  /** Counts one more call of a peer, with the size of its input. */
  take(peer: PeerId, state: Exclude<keyof Load, "inputBytes">, inputBytes = 0): void {
    const ofPeer = this.#byPeer.get(peer) ?? { ...noLoad };
    this.#byPeer.set(peer, ofPeer);
    for (const load of [this.#total, ofPeer]) {
      load[state]++;
      load.inputBytes += inputBytes;
    }
  }

  /**
   * Records that the input of a running call has grown by `bytes`, or has shrunk if `bytes` is
   * negative.
   */
  resize(peer: PeerId, bytes: number): void {
    const ofPeer = this.#byPeer.get(peer);
    invariant(ofPeer !== undefined, "only the input of a running call is resized");
    for (const load of [this.#total, ofPeer]) load.inputBytes += bytes;
  }

  /** Undoes a {@link Occupancy.take}, with the present size of the input. */
  release(peer: PeerId, state: Exclude<keyof Load, "inputBytes">, inputBytes = 0): void {
    const ofPeer = this.#byPeer.get(peer);
    invariant(ofPeer !== undefined, "only what was taken is released");
    for (const load of [this.#total, ofPeer]) {
      load[state]--;
      load.inputBytes -= inputBytes;
    }
    if (ofPeer.running + ofPeer.deciding + ofPeer.queued + ofPeer.abandoned === 0)
      this.#byPeer.delete(peer);
  }
}
