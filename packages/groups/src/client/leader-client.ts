import { type Clock, MosaikError, type Timer } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { queriesMax } from "../config.ts";
import type { Frame } from "../peers/frames.ts";
import type { GroupSettings } from "../raft/limits.ts";
import type { MemberId } from "../raft/membership.ts";
import type {
  Input,
  ProposalOutcome,
  RaftStatus,
  ReadFollower,
  ReadOutcome,
  Refusal,
} from "../raft/node.ts";
import { type LeaderAnswer, noQuorum } from "./sender.ts";

/** A request that has no answer yet. */
interface PendingLeaderRequest {
  /** The member that the request was sent to, or `undefined` for the local Raft node. */
  readonly asked: MemberId | undefined;
  readonly answered: LeaderAnswer;
}

export interface LeaderClientInit {
  readonly me: MemberId;
  readonly post: (...inputs: readonly Input[]) => void;
  readonly send: (to: MemberId, frame: Frame) => void;
  /** The present status of the local Raft node. */
  readonly status: () => Pick<RaftStatus, "instance" | "leader" | "term">;
  /** True if a member is an observer: its requests are forwarded to the leader. */
  readonly isObserver: (member: MemberId) => boolean;
  /** Begins a transfer, if this member leads. `delayed` is called if its functions have to stop first. */
  readonly handOver: (to: MemberId, delayed: () => void) => void;
}

/**
 * Sends the requests of this node and its observers to the group's leader, which may be the local
 * Raft node. An observer sends its requests to its source instead.
 */
export class LeaderClient {
  readonly #init: LeaderClientInit;
  readonly #requests = new Map<number, PendingLeaderRequest>();
  #nextId = 1;
  /** The member that requests go to, or `undefined` if none can be reached. */
  #leader: MemberId | undefined;
  #term = 0;
  /** Incremented with each new bond with the leader, and its value when the leader was last set. */
  #epoch = 0;
  #leaderEpoch = 0;
  /** The observers whose requests for a transfer were forwarded on the present route. */
  readonly #transferAskers = new Set<MemberId>();
  #delayedTransfers = 0;

  constructor(init: LeaderClientInit) {
    this.#init = init;
  }

  /** Handles a new bond. If it replaces the bond with the leader, requests in flight may be lost. */
  bonded(member: MemberId): void {
    if (member === this.#leader) this.#epoch++;
  }

  /**
   * Updates the route to the leader, which for an observer is its source. Returns true if the route
   * has changed. Requests in flight may then be lost, and will get no reply.
   */
  update(
    { leader: leads, source, term }: RaftStatus,
    isBonded: (member: MemberId) => boolean,
  ): boolean {
    const leader = leads === undefined ? undefined : (source ?? leads);
    const isOwn = leader === this.#init.me;
    const isOpen = isOwn || (leader !== undefined && isBonded(leader));
    const to = isOpen ? leader : undefined;
    const epoch = isOwn ? 0 : this.#epoch;
    const isSame = to === this.#leader && term === this.#term && epoch === this.#leaderEpoch;
    if (isSame || (to === undefined && this.#leader === undefined)) return false;
    this.#leader = to;
    this.#term = term;
    this.#leaderEpoch = epoch;
    this.#transferAskers.clear();
    for (const [id, { asked }] of this.#requests)
      if (asked !== undefined) this.#requests.delete(id);
    return true;
  }

  /** True if requests can be sent. */
  get isOpen(): boolean {
    return this.#leader !== undefined;
  }

  /** Sends entries to the leader. */
  submit(entries: readonly Uint8Array[], answered: LeaderAnswer): void {
    if (this.#leader !== undefined) this.#propose(undefined, entries, answered);
  }

  /** Asks the leader for its read index. */
  read(answered: LeaderAnswer): void {
    if (this.#leader !== undefined) this.#read(undefined, answered);
  }

  /** Asks the leader to transfer leadership. */
  transfer(to: MemberId): void {
    const { me, send, handOver } = this.#init;
    if (this.#leader === me) handOver(to, () => this.#transferDelayed());
    else if (this.#leader !== undefined) send(this.#leader, { kind: "transfer", to });
  }

  /** Counts the leader's answers that a transfer waits for its functions to stop. */
  get delayedTransfers(): number {
    return this.#delayedTransfers;
  }

  #transferDelayed(): void {
    this.#delayedTransfers++;
    for (const observer of this.#transferAskers) this.#answerDelayed(observer);
    this.#transferAskers.clear();
  }

  #answerDelayed(asker: MemberId): void {
    // A leader's request that the asker transfer to itself means that the transfer is delayed.
    this.#init.send(asker, { kind: "transfer", to: asker });
  }

  #receivedTransfer(from: MemberId, to: MemberId): void {
    const { me, isObserver, handOver } = this.#init;
    if (to === me && from === this.#leader) return this.#transferDelayed();
    if (!isObserver(from)) return handOver(to, () => this.#answerDelayed(from));
    this.#transferAskers.add(from);
    this.transfer(to);
  }

  /** Asks the leader to change settings of the group. */
  configure(settings: Partial<GroupSettings>): void {
    const { me, post, send } = this.#init;
    if (this.#leader === me) post({ kind: "configure", settings });
    else if (this.#leader !== undefined) send(this.#leader, { kind: "configure", settings });
  }

  /** Handles a request to this node as leader, or a reply. */
  received(from: MemberId, frame: Frame): void {
    const { post, send, isObserver } = this.#init;
    if (frame.kind === "submit") {
      const { id, entries } = frame;
      this.#propose(from, entries, (index = 0, refusal) =>
        send(from, { kind: "submitted", id, index, refusal }),
      );
    } else if (frame.kind === "read") {
      const { id, term } = frame;
      const answered = (index: number | undefined): void =>
        send(from, { kind: "read-answer", id, index: index ?? 0, ok: index !== undefined });
      this.#read({ member: from, term }, answered);
    } else if (frame.kind === "transfer") {
      this.#receivedTransfer(from, frame.to);
    } else if (frame.kind === "configure") {
      if (isObserver(from)) this.configure(frame.settings);
      else post({ kind: "configure", settings: frame.settings });
    } else if (frame.kind === "submitted" && this.#requests.get(frame.id)?.asked === from) {
      const { id, index, refusal } = frame;
      this.#answered(id, refusal === undefined ? index : undefined, refusal);
    } else if (frame.kind === "read-answer" && this.#requests.get(frame.id)?.asked === from) {
      this.#answered(frame.id, frame.ok ? frame.index : undefined);
    }
  }

  /** Handles the local node's decision about a proposal. Its result is seen when it is applied. */
  outcome(outcome: ProposalOutcome): void {
    if (outcome.kind === "accepted") this.#answered(outcome.id, outcome.index);
    else this.#answered(outcome.id, undefined, outcome.reason);
  }

  /** Handles the local node's read index. */
  readOutcome(read: ReadOutcome): void {
    this.#answered(read.id, read.kind === "ready" ? read.index : undefined);
  }

  #answered(id: number, index: number | undefined, refusal?: Refusal): void {
    const request = this.#requests.get(id);
    this.#requests.delete(id);
    request?.answered(index, refusal);
  }

  #propose(
    member: MemberId | undefined,
    commands: readonly Uint8Array[],
    answered: LeaderAnswer,
  ): void {
    const { id, asked } = this.#note(member, answered);
    if (asked === undefined) return this.#init.post({ kind: "propose", id, commands });
    // A leader that has restored a state in the meantime must not apply these commands to it.
    const { instance } = this.#init.status();
    this.#init.send(asked, { kind: "submit", id, instance, entries: commands });
  }

  #read(follower: ReadFollower | undefined, answered: LeaderAnswer): void {
    const { id, asked } = this.#note(follower?.member, answered);
    if (asked === undefined) return this.#init.post({ kind: "read", id, follower });
    const { instance, leader, term } = this.#init.status();
    this.#init.send(asked, { kind: "read", id, instance, term: leader === asked ? term : 0 });
  }

  /** Gives a request of this node or of a member an id, and returns the member to ask: none if this node leads. */
  #note(member: MemberId | undefined, answered: LeaderAnswer) {
    const { me, isObserver } = this.#init;
    const isOurs = member === undefined || isObserver(member);
    const asked = isOurs && this.#leader !== me ? this.#leader : undefined;
    const id = this.#nextId++;
    this.#requests.set(id, { asked, answered });
    return { id, asked };
  }
}

/** A pending strong query. */
interface PendingRead {
  readonly deadlineMs: number;
  /** Called when the local state may be read. */
  readonly ready: () => void;
  readonly failed: (error: MosaikError) => void;
}

export interface ReadIndexQueueInit {
  readonly clock: Clock;
  /** Time limit for a query, ms. */
  readonly timeoutMs: number;
  /** Interval before the leader is asked again, ms. */
  readonly retryMs: number;
}

/** The member that reads go through; another one after a move. */
interface ReadMember {
  readonly position: () => number;
  readonly isOpen: () => boolean;
  /** Why this node has no group, if there is more to say than that a leader is missing. */
  readonly whyNoGroup?: () => string | undefined;
  /**
   * Asks the leader for its read index. The index is undefined if the leader could not confirm that
   * it still leads.
   */
  readonly ask: (answered: (index: number | undefined) => void) => void;
}

/**
 * The queue of strong queries: asks the leader for its read index, and waits until that position is
 * applied here. One request is in flight at a time; queries that arrive meanwhile share the next
 * one (Raft thesis §6.4).
 */
export class ReadIndexQueue {
  readonly #init: ReadIndexQueueInit;
  #member: ReadMember | undefined;
  #waiting: PendingRead[] = [];
  /** The queries for which the leader was asked. */
  #round: { reads: readonly PendingRead[] } | undefined;
  /** Queries whose read index is known but not applied here yet. */
  #indexed: { readonly index: number; readonly reads: readonly PendingRead[] }[] = [];
  #retryTimer: Timer | undefined;
  #expiry: Timer | undefined;
  #size = 0;
  /** Collects the queries of one turn of the event loop into one request. */
  readonly #nextRequest: OncePerTurn;
  #closed: MosaikError | undefined;

  constructor(init: ReadIndexQueueInit) {
    this.#nextRequest = new OncePerTurn(init.clock, () => this.#ask());
    this.#init = init;
  }

  /** Sets the member that reads go through; pending queries ask for a new read index. */
  connect(member: ReadMember | undefined): void {
    this.#member = member;
    this.#requeue();
    this.#waiting = [...this.#indexed.flatMap(({ reads }) => reads), ...this.#waiting];
    this.#indexed = [];
  }

  /**
   * Waits until the local state may be read, or until the time limit.
   *
   * @throws `OVERLOADED`, or the reason why the queue is closed.
   */
  read(ready: () => void, failed: (error: MosaikError) => void): void {
    if (this.#closed) throw this.#closed;
    if (this.#size >= queriesMax) {
      throw new MosaikError(
        "OVERLOADED",
        `${queriesMax} queries are already pending; await query() before sending more`,
      );
    }
    const { clock, timeoutMs } = this.#init;
    this.#size++;
    this.#waiting.push({ deadlineMs: clock.monotonic() + timeoutMs, ready, failed });
    this.#expiry ??= clock.after(timeoutMs, () => this.#expire());
    this.#nextRequest.schedule();
  }

  /** Asks for the read index again, since the leader or the way to it has changed. */
  routeChanged(): void {
    this.#requeue();
    this.#ask();
  }

  #answered(
    index: number | undefined,
    { reads }: { readonly reads: readonly PendingRead[] },
  ): void {
    if (index === undefined) {
      this.#requeue();
      this.#retryTimer?.cancel();
      const { clock, retryMs } = this.#init;
      this.#retryTimer = clock.after(retryMs / 8, () => this.routeChanged());
      return;
    }
    this.#round = undefined;
    this.#indexed.push({ index, reads });
    this.advanced();
    if (this.#waiting.length > 0) this.#nextRequest.schedule(); // with the queries that follow from these answers
  }

  /** Handles newly applied positions. */
  advanced(): void {
    const position = this.#member?.position() ?? 0;
    if (!this.#indexed.some(({ index }) => index <= position)) return;
    const placed = this.#indexed;
    this.#indexed = placed.filter(({ index }) => index > position);
    for (const { index, reads } of placed) {
      if (index > position) continue;
      this.#size -= reads.length;
      for (const { ready } of reads) ready();
    }
  }

  /** Fails all pending queries and accepts no more. */
  close(error: MosaikError): void {
    if (this.#closed) return;
    this.#closed = error;
    this.#retryTimer?.cancel();
    this.#expiry?.cancel();
    this.#requeue();
    const open = [...this.#indexed.flatMap(({ reads }) => reads), ...this.#waiting];
    this.#indexed = [];
    this.#waiting = [];
    for (const { failed } of open) failed(error);
  }

  #ask(): void {
    const { clock, retryMs } = this.#init;
    if (this.#closed || this.#round || this.#waiting.length === 0) return;
    if (!this.#member?.isOpen()) return;
    const round = { reads: this.#waiting };
    this.#round = round;
    this.#waiting = [];
    this.#retryTimer?.cancel();
    this.#retryTimer = clock.after(retryMs, () => this.routeChanged());
    this.#member.ask((index) => {
      if (this.#round === round) this.#answered(index, round);
    });
  }

  #requeue(): void {
    if (this.#round === undefined) return;
    this.#waiting = [...this.#round.reads, ...this.#waiting];
    this.#round = undefined;
  }

  #expire(): void {
    const { clock } = this.#init;
    const now = clock.monotonic();
    this.#expiry = undefined;
    let next = Number.POSITIVE_INFINITY;
    const late: { readonly read: PendingRead; readonly error: () => MosaikError }[] = [];
    const keep = (reads: readonly PendingRead[], error: () => MosaikError): PendingRead[] =>
      reads.filter((read) => {
        if (read.deadlineMs <= now) late.push({ read, error });
        else next = Math.min(next, read.deadlineMs);
        return read.deadlineMs > now;
      });
    this.#indexed = this.#indexed.map(({ index, reads }) => ({
      index,
      reads: keep(reads, behind),
    }));
    if (this.#round) this.#round.reads = keep(this.#round.reads, unanswered);
    this.#waiting = keep(this.#waiting, () => noQuorum(this.#member?.whyNoGroup?.()));
    this.#size -= late.length;
    if (Number.isFinite(next)) this.#expiry = clock.after(next - now, () => this.#expire());
    for (const { read, error } of late) read.failed(error());
  }
}

function unanswered(): MosaikError {
  const message = "the leader did not answer the query in time";
  return new MosaikError("NO_QUORUM", message);
}

function behind(): MosaikError {
  const message = "this member did not catch up with the leader in time for the query";
  return new MosaikError("NO_QUORUM", message);
}
