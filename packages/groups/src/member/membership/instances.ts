import type { Discovery } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { departedNodesMax } from "../../config.ts";
import type { GroupMember, GroupStatus } from "../../groups.ts";
import type { RestartCandidates } from "../../raft/bootstrap.ts";
import {
  areTooFarApart,
  hasReplaced,
  isMemoryInstance,
  isSuccessor,
  type MemberId,
  peerOf,
} from "../../raft/membership.ts";
import type { RaftEvent } from "../../raft/node.ts";

/*
 * The decisions of a member about the instances of its group: which one it belongs to, and whether
 * its own one will ever have a leader again.
 */

/** Contact with another instance of the group. */
export type Conflict = Extract<RaftEvent, { kind: "instance-conflict" }>;

/** The facts about a member that decide whether it moves. */
export interface SwitchingMember {
  readonly id: MemberId;
  readonly status: GroupStatus;
  /**
   * How long the member must be without a leader before it may give up its instance, and how long
   * it has been, in milliseconds.
   */
  readonly timeoutMs: number;
  readonly staleMs: number;
  /** True unless the member is an observer. Its state may then be the only copy. */
  readonly hasState: boolean;
  /** True if the member has the whole log, and so can propose its commands again. */
  readonly bringsLog: boolean;
  /** As `MemberWiring.givesWay`. */
  readonly givesWay?: ((other: { readonly isOlder: boolean }) => boolean) | undefined;
}

/** Whether a member moves to another instance, and whether it takes the commands of its log along. */
type InstanceSwitch = "stay" | "move-with-commands" | "move-empty";

/**
 * Decides whether a member moves to another instance of the group.
 *
 * All members join an instance whose restored state replaces theirs, and members without a leader
 * join an instance that continues theirs. Apart from that, only in-memory groups move. The younger
 * instance joins the older instance, and members without a vote follow any leader once their own is
 * gone. In these two cases, no member gives up a state that it cannot take along. A group with
 * `givesWay` takes nothing along, and decides for itself whether its state may be given up.
 */
export function decideMove({ instance, isLed }: Conflict, mover: SwitchingMember): InstanceSwitch {
  const { id: me, staleMs, timeoutMs, hasState, bringsLog } = mover;
  const { members, instance: own, leader } = mover.status;
  if (!isLed || hasReplaced(own, instance)) return "stay";
  // An operator has restored a state there. Taking our commands along would undo the restore.
  if (hasReplaced(instance, own)) return "move-empty";
  const isLeaderless = leader === undefined && staleMs > timeoutMs;
  const move = bringsLog ? "move-with-commands" : "move-empty";
  if (isSuccessor(instance, own)) {
    if (!isLeaderless) return "stay";
    return isMemoryInstance(own) && !mover.givesWay ? move : "move-empty";
  }
  if (!isMemoryInstance(own)) return "stay";
  // Nobody knows which of the two is the later one, so a move could undo a restore.
  if (areTooFarApart(own, instance)) return "stay";
  // An instance is always younger than the instance that it continues, however their ids sort.
  const isOlder = instance < own || isSuccessor(own, instance);
  const votes = members.some(({ id, voting }) => voting && id === me);
  const isStranded = isLeaderless && !votes;
  if (mover.givesWay) return isStranded || mover.givesWay({ isOlder }) ? "move-empty" : "stay";
  if (hasState && !bringsLog) return "stay";
  if (hasState && (!isMemoryInstance(instance) || isOlder)) return "move-with-commands";
  return isStranded ? move : "stay";
}

/** The facts about a member that decide whether its group is gone. */
interface Orphan extends Pick<SwitchingMember, "id" | "status"> {
  /** True if it has a bond with a member. */
  readonly isBonded: (member: MemberId) => boolean;
  /** True if a member has said that it stops. */
  readonly isLeaving: (member: MemberId) => boolean;
  readonly restartCandidates: RestartCandidates;
  /** The number of nodes that must agree to bootstrap the group. */
  readonly founders: number;
}

/** Tracks the nodes that have left the network, and whose in-memory members are therefore gone. */
export class DepartedNodes {
  readonly #discovery: Discovery;
  readonly #peers = new Set<PeerId>();

  constructor(discovery: Discovery) {
    this.#discovery = discovery;
  }

  /**
   * True if a group in memory that has had no leader for long may start again from this member (R22).
   */
  mayStartAgain({
    id: me,
    status,
    isBonded,
    isLeaving,
    restartCandidates,
    founders,
  }: Orphan): boolean {
    const voters = status.members.filter(({ voting }) => voting);
    if (voters.length === 0) return false; // it has just joined and has no log yet
    if (restartCandidates.hasLeader || restartCandidates.nodes < founders) return false;
    const isAbsent = ({ id }: GroupMember): boolean => id !== me && !isBonded(id);
    // A voter has ended if it said so, or if its node has left the network or is back as a new
    // member. That may be this member, which has no bond with its own node.
    const hasEnded = ({ id, peer, bonded }: GroupMember): boolean =>
      bonded || peer === peerOf(me) || isLeaving(id) || this.#peers.has(peer);
    const absent = voters.filter(isAbsent);
    const ended = absent.filter(hasEnded);
    if ((voters.length - ended.length) * 2 <= voters.length) return true;
    // Half of the voters are here, and the others can never be a majority.
    if (ended.length > 0 && (voters.length - absent.length) * 2 >= voters.length) return true;

    // From here on there is only silence, which a partition causes just as well as a crash.
    const { peers } = this.#discovery.catalog.value;
    const isGone = ({ peer, bonded }: GroupMember): boolean => bonded || !peers.has(peer);
    if (absent.length < voters.length || !absent.every(isGone)) return false;
    if (!restartCandidates.hasNamedFounders) return false;
    // The silent voters could all be running in a deployment of the size that `founders` protects.
    if (restartCandidates.nodes + absent.length - ended.length < 2 * founders) return false;
    const silent = status.members.filter((member) => isAbsent(member) && !hasEnded(member));
    return restartCandidates.nodes > 1 && restartCandidates.nodes >= silent.length;
  }

  /** Notes who leaves, until the signal aborts. */
  async follow(signal: AbortSignal): Promise<void> {
    for await (const event of this.#discovery.events({ signal })) {
      if (event.kind === "discovered") this.#peers.delete(event.entry.peer);
      if (event.kind !== "departed" || event.reason !== "left") continue;
      this.#peers.add(event.entry.peer);
      const [oldest] = this.#peers;
      if (oldest !== undefined && this.#peers.size > departedNodesMax) this.#peers.delete(oldest);
    }
  }
}
