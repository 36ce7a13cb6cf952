import type { Clock, Timer } from "@mosaik/primitives";
import { hashExchangeMs, hashStrides, stateHashesMax, undecidedReportMs } from "../config.ts";
import type { Frame, HashSubject } from "../peers/frames.ts";
import type { HashRecord } from "../raft/log.ts";
import type { InstanceId, MemberId } from "../raft/membership.ts";

/** Key under which an observer stores the state that a majority of the voters agrees on. */
const majority = "majority" as MemberId; // no member has this id, because member ids contain a number sign

/** A member's view of those with whom it compares itself. */
export interface ConsistencyPeers {
  readonly me: MemberId;
  /** True if it receives only hashes that a majority agrees on. */
  readonly isObserver: boolean;
  /** The voters of the configuration. */
  readonly voters: () => readonly MemberId[];
  /** The instance of this member. Another instance has other states at the same positions. */
  readonly instance: () => InstanceId;
  readonly broadcast: (frame: Frame, to: "members" | "observers") => void;
}

interface ConsistencyCheckInit extends ConsistencyPeers {
  readonly subject: HashSubject;
  readonly clock: Clock;
  /** Called when this member differs from the majority. */
  readonly wrong: (position: number) => void;
  /** Called when it has differed from a voter for a while, and no majority says who is right. */
  readonly undecided: (position: number) => void;
  /** Called when a majority agrees with this member after a difference. */
  readonly resolved: () => void;
}

/**
 * Compares one kind of hash with the other members: sends this member's hashes once a second, and
 * receives theirs. Observers receive the hashes that a majority of the voters agrees on.
 */
export class ConsistencyCheck implements Disposable {
  readonly #init: ConsistencyCheckInit;
  #instance: InstanceId | undefined;
  #compare = new StateComparison();
  /** The latest own hash for each of {@link hashStrides}. */
  #latest: HashRecord[] = [];
  #sentPosition = 0;
  #agreed: HashRecord | undefined;
  #difference: { readonly position: number; readonly report: Timer } | undefined;
  #exchange: Timer | undefined;
  #isClosed = false;

  constructor(init: ConsistencyCheckInit) {
    this.#init = init;
  }

  /** True if this member differs from a voter, and no majority has agreed with it since. */
  get differs(): boolean {
    return this.#difference !== undefined;
  }

  /** Takes the latest own hash. */
  own(record: HashRecord): void {
    this.#followInstance();
    for (const [level, stride] of hashStrides.entries()) {
      if (record.position % stride > 0) break;
      this.#latest[level] = record;
    }
    this.#exchangeSoon();
  }

  /** Handles another member's hash. */
  other(from: MemberId, record: HashRecord): void {
    this.#followInstance();
    const { isObserver, voters } = this.#init;
    // Only voters count, and the hashes of many learners would displace theirs. A newcomer knows no voters yet.
    if (!isObserver && voters().length > 0 && !voters().includes(from)) return;
    this.#compare.other(isObserver ? majority : from, record);
    this.#judge(record.position);
  }

  /** Sends the latest hashes again. */
  repeat(): void {
    this.#sentPosition = 0;
    this.#exchangeSoon();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#exchange?.cancel();
    this.#difference?.report.cancel();
  }

  /** After a restore or a recovery, positions that other members had reached are used again. */
  #followInstance(): void {
    const instance = this.#init.instance();
    if (instance === this.#instance) return;
    this.#instance = instance;
    this.#compare = new StateComparison();
    this.#latest = [];
    this.#agreed = undefined;
  }

  #exchangeSoon(): void {
    if (this.#isClosed || this.#latest.length === 0) return;
    this.#exchange ??= this.#init.clock.after(hashExchangeMs, () => {
      this.#exchange = undefined;
      this.#followInstance();
      const { isObserver } = this.#init;
      const isRepeated = this.#sentPosition === 0;
      if (isRepeated && !isObserver && this.#agreed) this.#send(this.#agreed, "observers");
      for (const record of this.#latest.toReversed()) {
        if (record.position <= this.#sentPosition || this.#isClosed) continue;
        this.#sentPosition = record.position;
        this.#compare.own(record);
        if (!isObserver) this.#send(record, "members");
        this.#judge(record.position);
      }
    });
  }

  #judge(position: number): void {
    const { me, isObserver, clock, wrong, undecided, resolved } = this.#init;
    if (this.#isClosed || position <= (this.#agreed?.position ?? 0)) return;
    const voters = isObserver ? [majority] : this.#init.voters();
    const agreed = this.#compare.agreed(position, voters, me);
    if (agreed === undefined) {
      const verdict = this.#compare.verdict(position, voters);
      if (verdict === "wrong") wrong(position);
      if (verdict !== "unclear" || this.#difference) return;
      const report = clock.after(undecidedReportMs, () => undecided(position));
      this.#difference = { position, report };
      return;
    }
    this.#agreed = agreed;
    if (!isObserver) this.#send(agreed, "observers");
    if (this.#difference === undefined || position < this.#difference.position) return;
    this.#difference.report.cancel();
    this.#difference = undefined;
    resolved();
  }

  #send(record: HashRecord, to: "members" | "observers"): void {
    const { subject, broadcast, instance } = this.#init;
    broadcast({ kind: "state-hash", subject, ...record, instance: instance() }, to);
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
  readonly #own = new Map<number, number>();
  /** By position, then by member. */
  readonly #others = new Map<number, Map<string, number>>();

  own({ position, hash }: HashRecord): void {
    this.#own.set(position, hash);
    trim(this.#own);
  }

  other(member: string, { position, hash }: HashRecord): void {
    const said = this.#others.get(position) ?? new Map<string, number>();
    said.set(member, hash);
    this.#others.set(position, said);
    trim(this.#others);
  }

  /** The own hash, if a majority of the voters has it; `me` counts if it is a voter. */
  agreed(position: number, voters: readonly string[], me: string): HashRecord | undefined {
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
    const counts = new Map<number, number>();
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
