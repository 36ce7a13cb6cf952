import type { Clock, Timer } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import type { ClientSessions } from "../../client/client-sessions.ts";
import type { ReadIndexQueue } from "../../client/leader-client.ts";
import { leaveElections } from "../../config.ts";
import type { GroupMember } from "../../groups.ts";
import type { PeerLinks } from "../../peers/peer-links.ts";
import type { RaftEntry } from "../../raft/log.ts";
import { type InstanceId, type MemberId, noInstance } from "../../raft/membership.ts";
import type { LeaveRequest } from "../../raft/node.ts";
import type { GroupStatusSource } from "../monitoring/status.ts";
import type { RaftDriver } from "../raft-driver.ts";

export interface DepartureInit {
  readonly id: MemberId;
  readonly clock: Clock;
  readonly driver: RaftDriver;
  readonly bonds: PeerLinks;
  readonly statusSource: GroupStatusSource;
}

/** Data and open requests of a member that is being replaced. */
export interface Predecessor {
  /** Client sessions of the handles, with their pending commands. */
  // biome-ignore lint/suspicious/noExplicitAny: of the same machine, by the group's id
  readonly commands: ClientSessions<any>;
  /** Pending strong queries. */
  readonly reads: ReadIndexQueue;
  /** Complete logs whose commands are to be proposed again, in this order. */
  readonly logs: readonly (readonly RaftEntry[])[];
  /** The member's last term. The instance that it moves to must have a later term. */
  readonly term: number;
  /**
   * The member's instance, and the position of its state there. Handles show that state until the
   * next member has caught up.
   */
  readonly instance: InstanceId;
  readonly position: number;
  /**
   * True if another node had the same identity, so that the log may lack what that node confirmed.
   */
  readonly hadDuplicate: boolean;
  /** The instance to join, if an operator chose one. */
  readonly joins?: InstanceId;
}

/** The departure of a member: it gives up its leadership, its vote or its place in the group. */
export class Departure {
  readonly #init: DepartureInit;
  /** Resolves with true when the leader has confirmed a request to leave. */
  #hasLeft = Promise.withResolvers<boolean>();
  /** Checks that end a wait which has become useless. */
  readonly #checks = new Set<() => void>();
  #hasGroupEnded = false;

  constructor(init: DepartureInit) {
    this.#init = init;
  }

  /** On the leader, tells a member that its removal or demotion is committed. */
  announceLeft(member: MemberId): void {
    const { id, bonds, driver } = this.#init;
    if (member === id) this.confirmed();
    else bonds.send(member, { kind: "left", instance: driver.status.instance });
  }

  /** Called when the leader has confirmed the removal or demotion. */
  confirmed(): void {
    this.#hasLeft.resolve(true);
  }

  /**
   * Called after each step of the member, because others may have left or announced that they will.
   */
  review(): void {
    for (const check of this.#checks) check();
  }

  /**
   * Asks the group to remove this member, or to demote it to a learner, after a transfer of
   * leadership. Waits for the decision as long as `isPossible`. Resolves with true if it was
   * decided in time.
   */
  async leave(
    wish: "removed" | "retired",
    withinMs: number,
    isPossible: () => boolean = () => true,
  ): Promise<boolean> {
    const { clock, driver } = this.#init;
    const endsAtMs = clock.monotonic() + withinMs;
    const left = Promise.withResolvers<boolean>();
    this.#hasLeft = left;
    let timer: Timer | undefined;
    const ask = (): void => {
      if (clock.monotonic() >= endsAtMs || !isPossible()) return left.resolve(false);
      this.#sendLeave(wish); // repeated, since bonds and leaders change
      const leftMs = Math.ceil(endsAtMs - clock.monotonic());
      timer = clock.after(Math.min(2 * driver.status.limits.heartbeatMs, leftMs), ask);
    };
    ask();
    const check = (): void => {
      if (!isPossible()) left.resolve(false);
    };
    this.#checks.add(check);
    const isConfirmed = await left.promise;
    this.#checks.delete(check);
    timer?.cancel();
    return isConfirmed;
  }

  /**
   * Leaves the group for good. Resolves with true if the removal is committed, or if this member is the last one or
   * has never been in the group. It gives up when `isWanted` no longer holds.
   *
   * If all members leave at once, the leader finds no successor, removes the others one by one, and is then the last.
   */
  async leaveForGood(isWanted: () => boolean): Promise<boolean> {
    const { driver, bonds } = this.#init;
    // No leader has contacted this node, and there may be none that could answer.
    if (driver.status.instance === noInstance && !driver.hasAcceptedGenesis) {
      this.cancelJoin();
      return true;
    }
    // The last member outstays those that it has removed, because nobody else could repeat a lost confirmation.
    const mustWait = (): boolean => isWanted() && (!this.#isLast || bonds.seesOtherMembers);
    const size = (): number => driver.status.configuration.members.length;
    for (;;) {
      const sizeBefore = size();
      const withinMs = leaveElections * driver.status.limits.maxElectionMs;
      // Ask even if our log does not list us, because it may lack the entry that added us.
      const isConfirmed = await this.leave("removed", withinMs, mustWait);
      if (isConfirmed) return true;
      if (!isWanted()) return false;
      if (this.#isLast || driver.status.instance === noInstance) return true;
      // While the group shrinks, this member's turn is still to come.
      if (size() >= sizeBefore) return false;
    }
  }

  /** True if the group has no other member. A removal that is not committed may still be rolled back. */
  get #isLast(): boolean {
    const { configuration, configurationIndex, commit } = this.#init.driver.status;
    const { members } = configuration;
    return members.length === 1 && members[0]?.id === this.#init.id && configurationIndex <= commit;
  }

  /**
   * Tells this member's observers that the group ends, unless another member stays. The last member cannot do that
   * alone, because an observer has bonds with only a few members.
   */
  announceEnd(): void {
    const { id: me, bonds, driver } = this.#init;
    const { members } = driver.status.configuration;
    if (members.every(({ id }) => id === me || driver.isLeaving(id, "removed")))
      bonds.broadcast({ kind: "ended", instance: driver.status.instance }, "observers");
  }

  /** Called on an observer when a member has announced the end of the group. */
  groupEnded(): void {
    this.#hasGroupEnded = true;
  }

  /** True if the group's state was given up on purpose. */
  get hasGroupEnded(): boolean {
    return this.#hasGroupEnded;
  }

  /** Announces that this member is about to stop, so that no spare gets a vote because of it. */
  announceClose(): void {
    this.#sendLeave("retired");
  }

  /** Takes back the request to join, which the leader may have granted already. It waits for no answer. */
  cancelJoin(): void {
    this.#sendLeave("removed");
  }

  /** The other members that can be reached and have not said that they are about to stop. */
  get staying(): readonly GroupMember[] {
    const { id: me, driver, statusSource } = this.#init;
    return statusSource.watch.value.members.filter(
      ({ id, bonded }) => id !== me && bonded && !driver.isLeaving(id),
    );
  }

  /**
   * True if all other members have said that they are about to stop. An unreachable member may be
   * staying.
   */
  get areAllLeaving(): boolean {
    const { id: me, driver, statusSource } = this.#init;
    return statusSource.watch.value.members.every(({ id }) => id === me || driver.isLeaving(id));
  }

  /** Withdraws the request to leave. */
  withdraw(): void {
    this.#sendLeave("stays");
  }

  #sendLeave(wish: LeaveRequest): void {
    const { id, bonds, driver } = this.#init;
    const { instance } = driver.status;
    bonds.broadcast({ kind: "leave", wish, instance }, "members");
    driver.post({ kind: "leave", member: id, wish });
  }

  /** On the leader, waits until the members in reach have stored all that is committed now. */
  awaitFollowers(withinMs: number): Promise<void> {
    const { id: me, driver } = this.#init;
    const { commit } = driver.status;
    const hasAll = ({ id }: GroupMember): boolean => (driver.positionOf(id) ?? 0) >= commit;
    return this.#until(() => driver.leader !== me || this.staying.every(hasAll), withinMs);
  }

  /** Transfers leadership to another member, and waits for it as long as one of them stays. */
  handOver(withinMs: number): Promise<void> {
    const { id, driver } = this.#init;
    driver.post({ kind: "transfer", to: undefined });
    return this.#until(() => (driver.leader ?? id) !== id || this.staying.length === 0, withinMs);
  }

  /** On a follower, waits while a leader that stays could commit nothing without the voters that are about to stop. */
  stayForLeader(withinMs: number): Promise<void> {
    const { id: me, driver, statusSource } = this.#init;
    const isNeeded = (): boolean => {
      const voters = statusSource.watch.value.members.filter(({ voting }) => voting);
      const staying = this.staying.filter(({ voting }) => voting);
      return (
        voters.some(({ id }) => id === me) &&
        staying.some(({ id }) => id === driver.leader) &&
        2 * staying.length <= voters.length
      );
    };
    return this.#until(() => !isNeeded(), withinMs);
  }

  async #until(isOver: () => boolean, withinMs: number): Promise<void> {
    const over = Promise.withResolvers<void>();
    const check = (): void => {
      if (isOver()) over.resolve();
    };
    this.#checks.add(check);
    check();
    await waitAtMost(this.#init.clock, withinMs, over.promise);
    this.#checks.delete(check);
  }
}
