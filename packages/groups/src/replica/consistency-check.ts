import type { Clock, Logger, Timer } from "@mosaik/primitives";
import { stateHashesMax, stateHashPauseMs, stateHashSharedInterval } from "../config.ts";
import type { Frame } from "../peers/frames.ts";
import type { InstanceId, MemberId } from "../raft/membership.ts";
import type { StateHashRecord } from "./replica.ts";

/** Key under which an observer stores the state that a majority of the voters agrees on. */
const majority = "majority" as MemberId; // no member has this id, because member ids contain a number sign

export interface ConsistencyCheckInit {
  readonly me: MemberId;
  /** True if it receives only states that a majority agrees on. */
  readonly isObserver: boolean;
  readonly clock: Clock;
  readonly log: Logger;
  /** The voters of the configuration. */
  readonly voters: () => readonly MemberId[];
  /** The instance of this member: positions of another one have other states. */
  readonly instance: () => InstanceId;
  readonly broadcast: (frame: Frame, to: "members" | "observers") => void;
  /** Called when this member's state differs from the majority's. */
  readonly wrong: (position: number) => void;
}

/**
 * The comparison of this member's state with the others': sends its hash to the members, and
 * receives theirs. Observers receive the hash that a majority of the voters agrees on.
 */
export class ConsistencyCheck implements Disposable {
  readonly #init: ConsistencyCheckInit;
  readonly #compare = new StateComparison();
  #position = 0;
  #agreed = 0;
  #pause: Timer | undefined;
  /** The latest hash, if it waits for the end of the pause. */
  #unsent: StateHashRecord | undefined;

  constructor(init: ConsistencyCheckInit) {
    this.#init = init;
  }

  /** Sets the latest hash of the own state. */
  own(stateHash: StateHashRecord): void {
    if (stateHash.position <= this.#position) return;
    this.#position = stateHash.position;
    this.#compare.own(stateHash);
    if (!this.#init.isObserver) this.#tellMembers(stateHash);
    this.#judge(stateHash.position);
  }

  /** Handles another member's hash. */
  other(from: MemberId, stateHash: StateHashRecord): void {
    this.#compare.other(this.#init.isObserver ? majority : from, stateHash);
    this.#judge(stateHash.position);
  }

  [Symbol.dispose](): void {
    this.#pause?.cancel();
  }

  #tellMembers(stateHash: StateHashRecord): void {
    this.#unsent = stateHash;
    if (this.#pause && stateHash.position % stateHashSharedInterval > 0) return;
    this.#unsent = undefined;
    this.#send(stateHash, "members");
    this.#pause ??= this.#init.clock.after(stateHashPauseMs, () => {
      this.#pause = undefined;
      if (this.#unsent) this.#tellMembers(this.#unsent);
    });
  }

  #judge(position: number): void {
    const { me, isObserver, log, wrong } = this.#init;
    const voters = isObserver ? [majority] : this.#init.voters();
    const verdict = this.#compare.verdict(position, voters);
    if (verdict === "unclear") log.error("states of members differ", { position });
    if (verdict === "wrong") wrong(position);
    if (isObserver || position <= this.#agreed) return;
    const agreed = this.#compare.agreed(position, voters, me);
    if (agreed === undefined) return;
    this.#agreed = position;
    this.#send(agreed, "observers");
  }

  #send(stateHash: StateHashRecord, to: "members" | "observers"): void {
    const { broadcast, instance } = this.#init;
    broadcast({ kind: "state-hash", ...stateHash, instance: instance() }, to);
  }
}

/**
 * State hashes of members, by position. A member whose hash differs from that of a majority of the
 * voters is corrupt and must stop; without a majority the corrupt one is unknown.
 *
 * 1. Only voters count, each with its latest hash for a position.
 * 2. Only the latest positions are kept.
 */
export class StateComparison {
  readonly #own = new Map<number, string>();
  /** By position, then by member. */
  readonly #others = new Map<number, Map<string, string>>();

  own({ position, hash }: StateHashRecord): void {
    this.#own.set(position, hash);
    trim(this.#own);
  }

  other(member: string, { position, hash }: StateHashRecord): void {
    const latest = Math.max(0, ...this.#own.keys());
    const isRoom = this.#others.size < stateHashesMax || this.#others.has(position);
    if (!isRoom && position < latest) return;
    const said = this.#others.get(position) ?? new Map<string, string>();
    said.set(member, hash);
    this.#others.set(position, said);
    trim(this.#others);
  }

  /** The own hash, if a majority of the voters has it; `me` counts if it is a voter. */
  agreed(position: number, voters: readonly string[], me: string): StateHashRecord | undefined {
    const hash = this.#own.get(position);
    const said = this.#others.get(position);
    const same = voters.filter((voter) => voter === me || said?.get(voter) === hash);
    return hash !== undefined && same.length * 2 > voters.length ? { position, hash } : undefined;
  }

  /** The result of a comparison. `unclear`: some hashes differ, and no majority agrees. */
  verdict(position: number, voters: readonly string[]): "same" | "wrong" | "unclear" {
    const own = this.#own.get(position);
    const said = this.#others.get(position);
    if (own === undefined || said === undefined) return "same";
    const counts = new Map<string, number>();
    for (const voter of voters) {
      const hash = said.get(voter);
      if (hash !== undefined && hash !== own) counts.set(hash, (counts.get(hash) ?? 0) + 1);
    }
    if (counts.size === 0) return "same";
    return Math.max(...counts.values()) * 2 > voters.length ? "wrong" : "unclear";
  }
}

function trim(positions: Map<number, unknown>): void {
  while (positions.size > stateHashesMax) {
    positions.delete(Math.min(...positions.keys()));
  }
}
