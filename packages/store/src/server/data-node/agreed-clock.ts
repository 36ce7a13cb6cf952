import type { Clock, PeerId } from "@mosaik/primitives";
import { Deadline, every } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { clockRate, clockRoundMs, dataNodeDialTimeoutMs } from "../../config.ts";
import type { Stamp } from "../../engine/commands.ts";
import { keepData } from "../../engine/rights.ts";
import { type KeyspaceLink, keyspaceProtocol } from "../../engine/wire.ts";

/** A clock reading, and the monotonic time at which it was taken. */
interface ClockReading {
  readonly ms: number;
  readonly monotonicMs: number;
}

/**
 * The time that a data node writes into the log.
 *
 * Once a second it asks all voters for their wall clocks, and takes the latest time that a majority of them has
 * reached. A minority whose clocks are ahead therefore moves nothing, while downtime counts as soon as a majority is
 * back. Between two rounds, and while the majority is behind, the time runs on the monotonic clock, so it neither
 * falls nor stands still. A sole voter is its own majority, and follows its own wall clock at once.
 */
export class AgreedClock {
  readonly #context: ServiceContext;
  readonly #space: string;
  readonly #clock: Clock;
  readonly #agreed: () => void;
  /** The links to the other voters. A voter that is still being dialled has no link yet. */
  readonly #links = new Map<PeerId, KeyspaceLink | undefined>();
  readonly #closing = new AbortController();
  readonly #stopRounds: () => void;
  #voters: readonly PeerId[] = [];
  #round = 0;
  readonly #answers = new Map<PeerId, ClockReading>();
  /** The wall-clock time that a majority had reached in the last round. It may fall. */
  #wall: ClockReading | undefined;
  /** The time of the key space. It never falls. */
  #now: ClockReading;

  /** @param agreed - called when the first round has succeeded. */
  constructor(context: ServiceContext, space: string, agreed: () => void) {
    this.#space = space;
    this.#context = context;
    this.#clock = context.clock;
    this.#agreed = agreed;
    this.#now = { ms: 0, monotonicMs: context.clock.monotonic() };
    this.#stopRounds = every(context.clock, clockRoundMs, () => this.#beginRound());
  }

  /** The present time; `undefined` until a majority of the voters has answered for the first time. */
  stamp(): Stamp | undefined {
    const atMs = this.#clock.monotonic();
    if (this.#voters.length === 1 && this.#voters[0] === this.#context.peer) {
      this.#accept(this.#clock.now(), atMs);
    }
    if (this.#wall === undefined) return undefined;
    return {
      now: Math.floor(this.#project(this.#now, atMs)),
      wallMs: Math.floor(this.#project(this.#wall, atMs)),
    };
  }

  /** Makes sure that the time is at least `ms`, such as the time that another data node has committed. */
  advanceTo(ms: number, atMs: number = this.#clock.monotonic()): void {
    if (ms > this.#project(this.#now, atMs)) this.#now = { ms, monotonicMs: atMs };
  }

  setVoters(voters: readonly PeerId[]): void {
    const isSame =
      voters.length === this.#voters.length &&
      voters.every((peer, at) => peer === this.#voters[at]);
    if (isSame) return;
    this.#voters = voters;
    for (const [peer, link] of this.#links) if (!voters.includes(peer)) link?.close();
    this.#beginRound();
  }

  close(): void {
    this.#stopRounds();
    this.#closing.abort();
    for (const link of this.#links.values()) link?.close();
  }

  #beginRound(): void {
    this.#round++;
    // Only answers of one round are compared, so two clocks that are wrong one after the other are never a majority.
    this.#answers.clear();
    for (const peer of this.#voters) {
      if (peer === this.#context.peer) this.#answer(peer, this.#clock.now());
      else if (this.#links.has(peer)) this.#ask(this.#links.get(peer));
      else void this.#dial(peer);
    }
  }

  #ask(link: KeyspaceLink | undefined): void {
    if (link?.full === false) link.send({ kind: "what-time", round: this.#round });
  }

  async #dial(peer: PeerId): Promise<void> {
    this.#links.set(peer, undefined);
    const deadline = new Deadline(this.#clock, dataNodeDialTimeoutMs, {
      signal: this.#closing.signal,
    });
    try {
      const link = await this.#context.open(keyspaceProtocol(this.#space), peer, {
        signal: deadline.signal,
      });
      this.#links.set(peer, link);
      link.listen({
        message: (message) => {
          if (message.kind !== "time" || message.round !== this.#round) return;
          // A voter that has lost its grant stays in the list of voters until it is replaced.
          if (this.#context.gate.allows({ peer }, keepData)) this.#answer(peer, message.wallMs);
        },
        closed: () => void this.#links.delete(peer),
      });
      if (this.#closing.signal.aborted || !this.#voters.includes(peer)) link.close();
      else this.#ask(link);
    } catch {
      this.#links.delete(peer); // The next round dials again, and the group reports voters that are missing.
    } finally {
      deadline[Symbol.dispose]();
    }
  }

  #answer(peer: PeerId, wallMs: number): void {
    // The answer has aged in transit, so it is a lower bound for that clock. Entries may expire
    // late, but never early.
    this.#answers.set(peer, { ms: wallMs, monotonicMs: this.#clock.monotonic() });
    const latestFirst = [...this.#answers.values()]
      .map((one) => this.#project(one))
      .sort((a, b) => b - a);
    const reached = latestFirst[Math.floor(this.#voters.length / 2)];
    if (reached === undefined) return;
    const isFirst = this.#wall === undefined;
    // An early majority may include a clock that is behind. Wait for all voters before the wall time is set back.
    const isComplete = latestFirst.length === this.#voters.length;
    if (this.#wall === undefined || isComplete || reached > this.#project(this.#wall))
      this.#accept(reached);
    if (isFirst) this.#agreed();
  }

  #accept(wallMs: number, atMs = this.#clock.monotonic()): void {
    this.#wall = { ms: wallMs, monotonicMs: atMs };
    this.advanceTo(wallMs, atMs);
  }

  #project({ ms, monotonicMs }: ClockReading, atMs = this.#clock.monotonic()): number {
    return ms + (atMs - monotonicMs) * clockRate;
  }
}
