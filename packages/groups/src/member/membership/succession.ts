import {
  type Clock,
  condition,
  type Logger,
  MosaikError,
  type PeerId,
  type Timer,
  type Watch,
} from "@mosaik/primitives";
import { abortable, Deadline, type LeaderScope, onAbort } from "@mosaik/primitives/internal";
import type { LeaderClient } from "../../client/leader-client.ts";
import { leadStopMs, reluctantRetryMs, requestTimeoutMsOf } from "../../config.ts";
import { type GroupMember, type GroupStatus, hasStopped } from "../../groups.ts";
import type { PeerLinks } from "../../peers/peer-links.ts";
import { compareTurns, type MemberId, type MemberKind, peerOf } from "../../raft/membership.ts";
import type { LeaderWork } from "../handle/leader-work.ts";
import type { RaftDriver } from "../raft-driver.ts";

interface SuccessionInit {
  readonly id: MemberId;
  readonly kind: MemberKind;
  readonly isReluctant: boolean;
  readonly clock: Clock;
  readonly log: Logger;
  readonly driver: RaftDriver;
  readonly bonds: PeerLinks;
  readonly leaderClient: LeaderClient;
  readonly status: Watch<GroupStatus>;
  readonly work: LeaderWork;
  /** The error that has stopped the member. */
  readonly failure: () => MosaikError | undefined;
}

interface TransferCaller {
  readonly signal?: AbortSignal;
  /** The function or handler of the leader that asks for the transfer, if one does. */
  readonly asker?: LeaderScope | undefined;
}

/**
 * Moves the leadership between members that keep running.
 *
 * 1. A reluctant member, or a member that is known to be unreachable, is never asked to take over.
 * 2. Voters take turns in a fixed order (R26), so two failing members cannot keep the lead from a third.
 * 3. A transfer tries each target once in a term, because a request that fails stops writes for an election timeout.
 * 4. A reluctant leader hands over once a normal voter has caught up.
 * 5. Whoever asks, the leader first checks the target, and then stops its functions of `lead`.
 * 6. The leader keeps the latest request whose target has been silent, because the asker cannot know of that silence.
 */
export class Succession {
  readonly #init: SuccessionInit;
  #timer: Timer | undefined;
  /** Repeats a request whose target could not take over yet. */
  #retry: Timer | undefined;
  #isClosed = false;
  /** True while a request waits for the functions to stop. */
  #isStopping = false;

  constructor(init: SuccessionInit) {
    this.#init = init;
  }

  start(): void {
    if (this.#init.isReluctant) this.#reviewAfter(0);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#retry?.cancel();
  }

  /** The voters that can take over from the leader, in the order of their turns. */
  get candidates(): GroupMember[] {
    const { members, leader = "" } = this.#init.status.value;
    const able = members
      .filter((member) => member.id !== leader && this.refusalOf(member) === undefined)
      .sort((one, other) => compareTurns(one.id, other.id));
    const isAfterLeader = ({ id }: GroupMember): boolean => compareTurns(id, leader) > 0;
    return [...able.filter(isAfterLeader), ...able.filter((member) => !isAfterLeader(member))];
  }

  /** Says why a member cannot take over, as far as this node knows. */
  refusalOf({ id, peer, voting, bonded }: GroupMember): MosaikError | undefined {
    const { id: me, kind, driver, bonds } = this.#init;
    if (id === driver.leader) return undefined;
    if (!voting || bonds.isReluctant(peer)) {
      const reason = voting ? "it is reluctant" : "it has no vote";
      const message = `${peer} cannot lead: ${reason}, so choose a normal voter`;
      return new MosaikError("REJECTED", message, { data: { reason } });
    }
    if (kind === "observer") return undefined; // it has bonds with only a few members
    const isThere =
      driver.leader === me ? driver.fitnessOf(id) !== "unable" : !driver.isLeaving(id);
    if (bonded && isThere) return undefined;
    const message = `${peer} cannot lead: it is unreachable or stopping, so choose another voter`;
    return new MosaikError("UNAVAILABLE", message, { detail: "unreachable" });
  }

  /** Makes a peer the leader. It throws the errors of `Group.transferLeadership`. */
  async transferTo(peer: PeerId, caller: TransferCaller): Promise<void> {
    const { members } = this.#init.status.value;
    if (members.length === 0) {
      const message = "this node has not reached its group yet: wait for `when.online()`";
      throw new MosaikError("UNAVAILABLE", message);
    }
    // A node that has lost its storage may be listed under its former id too.
    const listed = members.filter((member) => member.peer === peer);
    const target = listed.find(({ voting }) => voting) ?? listed[0];
    if (target === undefined)
      throw new MosaikError("NOT_FOUND", `${peer} is not a member of the group, so it cannot lead`);
    const refusal = this.refusalOf(target);
    if (refusal !== undefined) throw refusal;
    await this.#transfer([target], (leader) => peerOf(leader) === peer, caller);
  }

  /** Hands over to the next voter, if this member leads. It throws the errors of `Group.transferLeadership`. */
  async giveWay(caller: TransferCaller): Promise<void> {
    const { id, driver } = this.#init;
    if (driver.leader !== id) return;
    const { candidates } = this;
    if (candidates.length === 0) {
      const message = "this member keeps leading, because no other normal voter is connected";
      throw new MosaikError("UNAVAILABLE", message);
    }
    await this.#transfer(candidates, (leader) => leader !== id, caller);
  }

  /**
   * Handles a request for a transfer, if this member leads. It never rejects.
   *
   * @param delayed - is called if the transfer waits for functions to stop.
   * @param waitedMs - how long the request has already waited for its target.
   */
  async handOver(to: MemberId, delayed: () => void, waitedMs = 0): Promise<void> {
    const { id: me, clock, driver, bonds, status, work } = this.#init;
    if (this.#isClosed || driver.leader !== me || to === me) return;
    const target = status.value.members.find(({ id }) => id === to);
    if (target === undefined || bonds.isReluctant(target.peer)) return;
    this.#retry?.cancel();
    // Raft judges the target by the time of its latest step, and must not judge it otherwise when it gets the request.
    driver.post({ kind: "tick" });
    const { term, limits } = driver.status;
    if (driver.fitnessOf(to) === "unable") {
      // The target may have just woken up. The other half of the asker's time is for the transfer itself.
      const retry = (): void => void this.handOver(to, delayed, waitedMs + limits.heartbeatMs);
      if (waitedMs < requestTimeoutMsOf(limits) / 2)
        this.#retry = clock.after(limits.heartbeatMs, retry);
      return;
    }
    if (!work.isUsed) return driver.post({ kind: "transfer", to });
    if (this.#isStopping) return delayed();
    using pause = work.pause();
    if (pause.stopped !== undefined) {
      delayed();
      this.#isStopping = true;
      await pause.stopped;
      this.#isStopping = false;
      if (driver.status.term !== term || driver.fitnessOf(to) === "unable") return;
    }
    driver.post({ kind: "transfer", to });
    // Raft gives the target an election timeout. The margin keeps the functions from starting between two targets.
    using attempt = new Deadline(clock, limits.minElectionMs + 2 * limits.heartbeatMs);
    const isOver = (now: GroupStatus): boolean => now.role !== "leader" || now.term !== term;
    await condition(status, isOver, { signal: attempt.signal }).catch(() => {}); // whoever asked reports a failure
  }

  /** Tries the targets in their order, until a wanted member leads. */
  async #transfer(
    targets: readonly GroupMember[],
    isWanted: (leader: MemberId) => boolean,
    { signal, asker }: TransferCaller = {},
  ): Promise<void> {
    const { id: me, clock, driver, leaderClient, status, work, failure } = this.#init;
    const { limits } = driver.status;
    const isDone = ({ leader, isLeader }: GroupStatus): boolean =>
      leader !== undefined && isWanted(leader) && (leader !== me || isLeader);
    if (isDone(status.value)) return;
    // The leader waits for its own functions here, so that each target still gets all of its time.
    using pause = driver.leader === me ? work.pause(asker) : undefined;
    if (pause?.stopped !== undefined) await abortable(pause.stopped, signal);
    if (isDone(status.value)) return;
    let askedTerm: number | undefined;
    let untried: GroupMember[] = [];
    let timer: Timer | undefined;
    let reminder: Timer | undefined;
    const ask = (): void => {
      if (askedTerm !== driver.status.term) untried = [...targets];
      askedTerm = driver.status.term;
      const target = leaderClient.isOpen ? untried.shift() : undefined;
      // The leader gives a target an election timeout, and ignores further requests meanwhile.
      timer = clock.after(limits.heartbeatMs + (target ? limits.minElectionMs : 0), ask);
      if (target === undefined) return;
      leaderClient.transfer(target.id);
      if (driver.leader !== me) reminder = this.#remindLeader(target.id);
    };
    const timeoutMs = requestTimeoutMsOf(limits);
    const names = targets.map(({ peer }) => peer).join(" or ");
    const message = `${names} has not taken over the leadership within ${timeoutMs} ms: check that it is connected and has caught up`;
    const deadline = new AbortController();
    using _aborting = onAbort(signal, (reason) => deadline.abort(reason));
    const expire = (): void => deadline.abort(new MosaikError("TIMEOUT", message));
    const { delayedTransfers } = leaderClient;
    let expiry = clock.after(timeoutMs, () => {
      if (leaderClient.delayedTransfers === delayedTransfers) expire();
      else expiry = clock.after(leadStopMs, expire);
    });
    try {
      ask();
      pause?.[Symbol.dispose](); // each request pauses the functions for as long as its attempt lasts
      await condition(status, (now) => isDone(now) || hasStopped(now), { signal: deadline.signal });
    } finally {
      timer?.cancel();
      reminder?.cancel();
      expiry.cancel();
    }
    if (hasStopped(status.value))
      throw failure() ?? new MosaikError("CLOSED", "the member has stopped");
  }

  /** Repeats a request so soon that a leader which has accepted it still ignores others, and stops no further writes. */
  #remindLeader(to: MemberId): Timer {
    const { clock, driver, leaderClient } = this.#init;
    const { term, limits } = driver.status;
    // COMPAT(9b0124bb5): its leaders drop a request whose target has been silent.
    return clock.after(limits.minElectionMs - limits.heartbeatMs, () => {
      if (driver.status.term === term) leaderClient.transfer(to);
    });
  }

  #reviewAfter(delayMs: number): void {
    const { clock, driver, status } = this.#init;
    if (this.#isClosed) return;
    // Under load a distant voter never has the latest commit, so it only has to reach the present one by then.
    const due = status.value.isLeader ? driver.status.commit : undefined;
    this.#timer = clock.after(delayMs, () => void this.#review(due));
  }

  /** Lets a reluctant leader hand over to a voter that has stored the position `due`. */
  async #review(due: number | undefined): Promise<void> {
    const { id: me, driver, log } = this.#init;
    let delayMs = driver.status.limits.heartbeatMs;
    if (due === undefined) return this.#reviewAfter(delayMs);
    // A starved voter would only hand the leadership back.
    const fit = this.candidates.filter(
      ({ id }) => driver.fitnessOf(id) === "fit" && (driver.positionOf(id) ?? 0) >= due,
    );
    if (fit.length === 0) return this.#reviewAfter(delayMs);
    try {
      await this.#transfer(fit, (leader) => leader !== me);
    } catch (error) {
      log.debug("a reluctant leader could not hand over", { error });
      delayMs = reluctantRetryMs;
    }
    this.#reviewAfter(delayMs);
  }
}
