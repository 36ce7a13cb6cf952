import type { Discovery, PeerInfo } from "@mosaik/discovery";
import { LimitReached, type PreferredPeers } from "@mosaik/discovery/internal";
import { decodeId, encodeId, isMosaikError, type PeerId, type Timer } from "@mosaik/primitives";
import { Deadline, every } from "@mosaik/primitives/internal";
import type {
  CloseReason,
  Grant,
  LinkListener,
  ProblemReporter,
  Right,
  ServiceContext,
} from "@mosaik/transport";
import { bondLimits } from "../config.ts";
import type { GroupIdentity } from "../group-key.ts";
import type { GroupPolicy } from "../machine/machine-definition.ts";
import { firstLevel } from "../raft/limits.ts";
import {
  type Configuration,
  type MemberId,
  type MemberKind,
  memberId,
} from "../raft/membership.ts";
import type { BondMessage, GroupLink, GroupProtocol } from "../wire.ts";
import { BondDialer, BondedPeers } from "./dialing.ts";
import { decodeFrames, encodeFrame, encodeSharedFrame, type Frame } from "./frames.ts";
import { type BondRole, type BondStep, type Introduction, PeerHandshake } from "./handshake.ts";
import { PriorityLinks } from "./priority-links.ts";
import { judgeFrame } from "./sender-roles.ts";
import { type LocalMachine, SignatureCheck } from "./signature-check.ts";

/** Events of a member's bonds. */
export interface PeerLinksListener {
  /**
   * A bond was established. `level` is the latest feature level that both ends know, and `machineLevel` is the latest
   * level of the machine at the other end.
   */
  up(
    member: MemberId,
    kind: MemberKind,
    levels: { readonly level: number; readonly machineLevel: number },
    isReluctant: boolean,
  ): void;
  /** A bond was lost; recently sent frames may be lost too. */
  down(member: MemberId): void;
  /** Frames of a member, in order. */
  received(member: MemberId, frames: readonly Frame[]): void;
  /** A part of a large frame of a member has arrived. */
  receiving(member: MemberId): void;
  /** A send queue that `isFull` reported as full has room again. */
  drained(): void;
  /** The peers that may be members may have changed, and with them the `obstacle`. */
  candidatesChanged(): void;
  /** A peer violated the protocol. */
  alarm(peer: PeerId, reason: string): void;
  /** An authenticated member has refused this node because of its release (R20). */
  refused(reason: string): void;
}

export interface PeerLinksInit {
  readonly context: ServiceContext;
  readonly discovery: Discovery;
  readonly protocol: GroupProtocol;
  readonly identity: GroupIdentity;
  readonly machine: LocalMachine;
  readonly incarnation: string;
  readonly memberKind: MemberKind;
  readonly isReluctant: boolean;
  /** Rules for peers that know the key. Default: all are accepted, and may write. */
  readonly allow: GroupPolicy;
  /** The grant that every bonded peer needs. */
  readonly grant?: Grant | undefined;
  /** Scores of the members that an observer can have bonds with. Default: any. */
  readonly preferred?: PreferredPeers | undefined;
  readonly listener: PeerLinksListener;
}

/**
 * The bonds of this node: one authenticated link to every other member of a group that can be
 * reached. An observer has links to a few members only; members accept them and never dial an
 * observer.
 */
export class PeerLinks {
  readonly #init: PeerLinksInit;
  readonly #plan: BondDialer;
  readonly #signatures: SignatureCheck;
  readonly #problems: ProblemReporter;
  /**
   * The rights that a peer needs for any bond, and the rights that it needs to write or to be a
   * member.
   */
  readonly #toRead: Right<PeerInfo>;
  readonly #toWrite: Right<PeerInfo>;
  #reviews: Disposable | undefined;
  /** When each peer last tried to bond, if there are rights to check. */
  readonly #triedAtMs = new Map<PeerId, number>();
  /** Authenticated links, by peer. */
  readonly #bonds = new Map<PeerId, PeerLink>();
  readonly #byMember = new Map<MemberId, PeerLink>();
  /** Links whose handshake is not complete. */
  readonly #pending = new Set<PeerLink>();
  /** Members with a bond, in order, without observers. */
  #peers: readonly PeerId[] = [];
  #observers = 0;
  /** Peers that are members according to the log or another member. */
  #recorded: readonly PeerId[] = [];
  /** The feature level of the group: members that do not know it are refused (R20). */
  #level: number = firstLevel;
  #machineLevel = 0;
  /** Nodes of an earlier release whose hello has shown that their state is not that of another instance. */
  readonly #ofThisInstance = new Map<PeerId, MemberId>();
  readonly #lists = new BondedPeers();
  #revision = 0;
  /** The offer in the catalog by which others find this member. An observer has none. */
  #offer: Disposable | undefined;
  /**
   * Members whose release is incompatible with ours, and how often that has prevented a bond with
   * each.
   */
  readonly #incompatible = new Map<PeerId, number>();
  #watching: Disposable | undefined;
  /** Ends the search of an observer for better members. */
  #stopComparing: (() => void) | undefined;
  #timer: Timer | undefined;
  #announcement: Timer | undefined;
  /** When a part of a large frame last arrived, or a full link last drained. */
  #congestedMs = Number.NEGATIVE_INFINITY;
  #isHalted = false;
  /** Until `start` is called, no bond is dialled or accepted. */
  #hasStarted = false;
  #closed = false;

  constructor(init: PeerLinksInit) {
    const { context, identity, memberKind, grant, allow } = init;
    this.#init = init;
    this.#plan = new BondDialer(context.peer, context.random, memberKind === "observer");
    this.#problems = context.diagnostics.problems();
    this.#signatures = new SignatureCheck(context, identity.id, init.machine);
    this.#toRead = { grant, rule: allow.read, needsUntil: true };
    this.#toWrite = { grant, rule: allow.write, needsUntil: true };
  }

  /** Announces this member in the catalog, and begins to dial the others. */
  start(): void {
    const { context, discovery, identity, grant, allow, preferred, listener } = this.#init;
    const { clock, gate } = context;
    const isObserver = this.#init.memberKind === "observer";
    this.#hasStarted = true;
    if (isObserver && preferred) {
      this.#stopComparing = every(clock, bondLimits.compareMs, () => this.#preferBetter());
    }
    if ((grant !== undefined && gate.checksGrants) || allow.read || allow.write) {
      this.#reviews = gate.onReview(() => {
        this.#keepRightsInUse();
        this.review();
        listener.candidatesChanged();
      });
    }
    if (!isObserver) this.#offer = discovery.offer("group.member", identity.announced);
    this.#watching = discovery.catalog.subscribe(() => this.review());
    context.clock.soon(() => this.review());
  }

  /** Members with a bond, in order, without observers. */
  get peers(): readonly PeerId[] {
    return this.#peers;
  }

  /** Incremented with each change of bonds, here or announced by others. */
  get revision(): number {
    return this.#revision;
  }

  /** Peers that a peer has bonds with, as it last announced; none without a bond to it. */
  bondsOf(peer: PeerId): readonly PeerId[] {
    return this.#lists.of(peer);
  }

  /** True if a peer has announced that it is halted, although it keeps its bond. */
  isHalted(peer: PeerId): boolean {
    return this.#bonds.get(peer)?.isHalted === true;
  }

  /** True if this node, or a peer that it has a bond with, has joined as `reluctant`. */
  isReluctant(peer: PeerId): boolean {
    const { context, isReluctant } = this.#init;
    return peer === context.peer ? isReluctant : this.#bonds.get(peer)?.isReluctant === true;
  }

  /** Tells the other members, and those that bond later, whether this one is halted. */
  setHalted(isHalted: boolean): void {
    this.#isHalted = isHalted;
    this.#announce();
  }

  /** The newest version of the protocol that this node speaks. */
  get version(): number {
    return this.#init.protocol.version;
  }

  /** The version of the protocol on the bond with a peer; `undefined` without one. */
  versionOf(peer: PeerId): number | undefined {
    return this.#bonds.get(peer)?.link.version;
  }

  has(member: MemberId): boolean {
    return this.#byMember.has(member);
  }

  /** True if a member's send queue is full. */
  isFull(member: MemberId): boolean {
    return this.#byMember.get(member)?.link.full ?? true;
  }

  /** True while large frames are on their way to or from a member, so that a late answer need not be lost. */
  get isCongested(): boolean {
    if (this.#now - this.#congestedMs < bondLimits.congestedMs) return true;
    return this.#peers.some((peer) => this.#bonds.get(peer)?.link.full);
  }

  /** Sends a frame to a member; dropped without a bond. */
  send(to: MemberId, frame: Frame): void {
    const { bytes, buffer } = encodeSharedFrame(frame);
    this.sendEncoded(to, bytes, buffer.release);
  }

  /**
   * Like `send`, for an encoded frame whose bytes may be shared. `sent` works as it does on a link.
   * An urgent frame may overtake earlier frames.
   */
  sendEncoded(to: MemberId, frame: Uint8Array, sent?: () => void, isUrgent = false): void {
    this.#byMember.get(to)?.send(frame, sent, isUrgent);
  }

  /** Sends to all members, or to all observers. */
  broadcast(frame: Frame, to: "members" | "observers"): void {
    const encoded = encodeFrame(frame);
    for (const { link, memberKind } of this.#bonds.values()) {
      if ((memberKind === "observer") === (to === "observers")) link.sendData(encoded);
    }
  }

  /**
   * The reason why this node may not bootstrap a group now, or `undefined`. A timeout never clears
   * it: a node that has not joined its network, or knows of members that have not answered, waits.
   * Anyone can repeat the offer of a group, so peers that cannot be members do not count.
   */
  get obstacle(): string | undefined {
    const { discovery, identity } = this.#init;
    const { clock, joined } = discovery;
    if (!joined.value) return "no seed has been reached yet";
    if (clock.differing.size * 2 > clock.compared) {
      return "the clock of this node differs from those of its peers, so members may be hidden";
    }
    let asked: PeerId | undefined;
    const counts = (peer: PeerId): boolean => {
      if (this.#mayBeMember(peer)) asked = peer;
      return asked !== undefined;
    };
    if (discovery.isAsking("group.member", identity.announced, counts)) {
      // The name lets an operator stop or ban a peer that never answers.
      return asked === undefined
        ? "peers were asked for members of the group, and have not answered yet"
        : `${asked} was asked whether it is in the group, and has not answered yet`;
    }
    const silent = this.#offering.filter(
      (peer) =>
        !this.#peers.includes(peer) && !this.#plan.isStranger(peer) && this.#mayBeMember(peer),
    );
    const [first] = silent;
    if (first === undefined) return undefined;
    if (this.#signatures.isReported(first))
      return `${first} has an incompatible definition of the machine`;
    const others = silent.length > 1 ? ` and ${silent.length - 1} more` : "";
    return `${first}${others} may be in the group already, and has not answered yet`;
  }

  /** False if this node is an observer whose commands the members would refuse. */
  get mayWrite(): boolean {
    const { context, discovery, memberKind } = this.#init;
    if (memberKind !== "observer" || this.#toWrite.rule === undefined) return true;
    const me = { ...discovery.catalog.value.me, rttMs: 0 };
    const { gate } = context;
    return gate.allows(me, this.#toWrite) || gate.pending(me, this.#toWrite) !== undefined;
  }

  /** True if there is a bond with this member and it is an observer. */
  isObserver(member: MemberId): boolean {
    return this.#byMember.get(member)?.memberKind === "observer";
  }

  /** Sets the members of the configuration: they are dialled even if the catalog does not list them. */
  setMembers(peers: readonly PeerId[]): void {
    this.#recorded = peers;
    this.review();
  }

  /**
   * Refuses the members that do not know the levels of a configuration. It must be committed, because otherwise the
   * leader that would truncate it could be among them (R20).
   */
  requireLevels({ level = firstLevel, machineLevel = 0 }: Configuration): void {
    if (level === this.#level && machineLevel === this.#machineLevel) return;
    this.#level = level;
    this.#machineLevel = machineLevel;
    this.#init.context.clock.soon(() => this.review());
  }

  /** Requires the levels of a node that has turned out to belong to no other instance, on its later bonds too. */
  refuseEarlierRelease(member: MemberId): void {
    const bond = this.#byMember.get(member);
    if (bond === undefined) return;
    this.#ofThisInstance.set(bond.link.peer, member);
    this.#refuseIfOutdated(bond);
  }

  /** The latest level of the machine that this node and all bonded nodes know. */
  get commonMachineLevel(): number {
    const levels = [...this.#bonds.values()].map(({ machineVersion }) => machineVersion);
    return Math.min(this.#init.machine.latestVersion, ...levels);
  }

  /** Updates the peers to dial, and closes bonds that are no longer allowed. */
  review(): void {
    if (this.#closed) return;
    const { context, discovery } = this.#init;
    for (const [peer, bond] of this.#bonds) {
      bond.info = discovery.info(peer) ?? bond.info;
      const mayRead = this.#has(this.#toRead, peer, bond.link, "stillAllows");
      // An observer stays without this right, but may use it at any time.
      const mayWrite = this.#has(this.#toWrite, peer, bond.link, "stillAllows");
      const mayStay = mayRead && (mayWrite || bond.memberKind === "observer");
      if (mayStay) this.#refuseIfOutdated(bond);
      else bond.link.close("not-allowed");
    }
    const peers = new Set([...this.#offering, ...this.#recorded, ...this.#lists.peers]);
    // A member that is not in the catalog can show its grants only once it has been dialled.
    const isWorthDialling = (peer: PeerId): boolean =>
      this.#has(this.#toRead, peer) ||
      (this.#toRead.rule === undefined && discovery.info(peer) === undefined);
    this.#plan.wanted([...peers].filter(isWorthDialling), context.clock.monotonic());
    for (const peer of peers) {
      const entry = discovery.catalog.value.peers.get(peer);
      if (entry !== undefined) this.#plan.located(peer, entry.addresses, this.#now);
    }
    this.#dial();
  }

  /**
   * Lets the rules renew their answers about this node, and about the peers that keep trying to bond. Neither a command
   * nor a handshake waits for a rule, so an answer that ends soon would otherwise be over before each attempt.
   */
  #keepRightsInUse(): void {
    void this.mayWrite;
    for (const [peer, triedAtMs] of this.#triedAtMs) {
      if (this.#now - triedAtMs > 2 * bondLimits.backoff.longestMs) this.#triedAtMs.delete(peer);
      else for (const right of [this.#toRead, this.#toWrite]) this.#has(right, peer);
    }
  }

  #noteAttempt(peer: PeerId): void {
    if (this.#reviews !== undefined) this.#triedAtMs.set(peer, this.#now);
  }

  /**
   * Asks the gate whether a peer has a right. A rule is given the peer's catalog entry, or its last
   * entry if it has left the catalog. The tickets always come from the peer's connection.
   */
  #has(
    right: Right<PeerInfo>,
    peer: PeerId,
    link?: GroupLink,
    how: "allows" | "stillAllows" = "allows",
  ): boolean {
    const { context, discovery } = this.#init;
    const { grant, rule } = right;
    if (rule === undefined && (grant === undefined || !context.gate.checksGrants)) return true;
    const info = discovery.info(peer) ?? this.#bonds.get(peer)?.info;
    if (info !== undefined) return context.gate[how](info, right, link);
    return rule === undefined && context.gate[how]({ peer }, { grant });
  }

  /** False if a peer cannot be a member, whatever it announces. True while the gate has not decided. */
  #mayBeMember(peer: PeerId): boolean {
    const { context, discovery } = this.#init;
    const info = discovery.info(peer);
    if (info === undefined) return true;
    return [this.#toRead, this.#toWrite].every(
      (right) => this.#has(right, peer) || context.gate.pending(info, right) !== undefined,
    );
  }

  /** True if another node still runs a member, as far as the bonds and the catalog show. */
  get seesOtherMembers(): boolean {
    return this.#peers.length > 0 || this.#offering.some((peer) => this.#mayBeMember(peer));
  }

  /** Peers that are in the group according to the catalog. */
  get #offering(): readonly PeerId[] {
    const catalog = this.#init.discovery.catalog.value;
    return catalog.offering("group.member", this.#init.identity.announced).map(({ peer }) => peer);
  }

  /** Accepts a link that another node opened, with its first message. */
  accept(link: GroupLink, hello: BondMessage): LinkListener<BondMessage> | undefined {
    const { peer } = link;
    if (hello.kind === "hello" && hello.isPriority) {
      const listener = this.#bonds.get(peer)?.acceptPriority(link, hello.nonce);
      if (listener === undefined) link.close("not-found");
      return listener;
    }
    const now = this.#now;
    this.#noteAttempt(peer);
    const refused = this.#refusal(link, now);
    if (refused !== undefined) {
      link.close(refused);
      return undefined;
    }
    for (const other of this.#pending) {
      if (other.link.peer === peer) other.link.close("duplicate");
    }
    this.#plan.accepting(peer, now);
    return this.#begin("acceptor", link, hello).listener;
  }

  /** Closes all bonds with a reason, and makes no more. */
  close(reason: "going-away" | "internal"): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#reviews?.[Symbol.dispose]();
    this.#timer?.cancel();
    this.#announcement?.cancel();
    this.#offer?.[Symbol.dispose]();
    this.#watching?.[Symbol.dispose]();
    this.#stopComparing?.();
    this.#signatures.close();
    this.#problems[Symbol.dispose]();
    for (const { link } of [...this.#pending, ...this.#bonds.values()]) link.close(reason);
  }

  /** The latest version of the machine at each member that this node has a bond with. */
  get machineVersions(): number[] {
    const members = [...this.#bonds.values()].filter(({ memberKind }) => memberKind !== "observer");
    return members.map(({ machineVersion }) => machineVersion);
  }

  /** The latest version of the machine on this node, or on a peer that it has a bond with. */
  machineVersionOf(peer: PeerId): number | undefined {
    const { context, machine } = this.#init;
    return peer === context.peer ? machine.latestVersion : this.#bonds.get(peer)?.machineVersion;
  }

  /** Handles a link whose other end is authenticated now. */
  established(bond: PeerLink, other: Introduction): void {
    const { peer } = bond.link;
    const { member } = bond;
    if (member === undefined) return;
    if (this.#refuseIfOutdated(bond)) return;
    // This node may have dialled the peer before it knew its tickets, or the peer may have lost them meanwhile.
    if (!this.#has(this.#toRead, peer, bond.link)) return bond.link.close("not-allowed");
    if (!this.#has(this.#toWrite, peer, bond.link) && bond.memberKind !== "observer") {
      return bond.link.close("not-allowed", "it may not write: let it be an observer");
    }
    const mismatch = this.#signatures.compare(other);
    if (mismatch !== undefined) {
      bond.link.close("other-signature");
      this.#signatures.mismatched(peer, other, mismatch);
      return this.#init.listener.candidatesChanged();
    }
    this.#signatures.forget(peer);
    this.#incompatible.delete(peer);
    const before = this.#bonds.get(peer);
    // The link must still be pending when it is refused, so that `ended` plans another dial.
    if (before === undefined && !this.#hasSlot(bond)) return bond.link.close("overloaded");
    this.#pending.delete(bond);
    if (before !== undefined) {
      this.#forget(before);
      before.link.close("duplicate");
    }
    bond.info = this.#init.discovery.info(peer);
    this.#bonds.set(peer, bond);
    this.#byMember.set(member, bond);
    if (bond.memberKind === "observer")
      this.#plan.lost(peer, this.#now); // only this side dials
    else this.#plan.bonded(peer, this.#now);
    this.#init.context.log.debug("bonded", { peer });
    this.#changed(bond, 1);
    const levels = { level: bond.link.version, machineLevel: bond.machineVersion };
    this.#init.listener.up(member, bond.memberKind, levels, bond.isReluctant);
  }

  /** Closes a link to a member whose release does not know what this group uses. */
  #refuseIfOutdated(bond: PeerLink): boolean {
    const why = this.#whyOutdated(bond);
    if (why === undefined) return false;
    bond.link.close("incompatible", `${why}: install the release of the others`);
    this.#reportIncompatible(bond.link.peer, incompatibleMax);
    return true;
  }

  #whyOutdated({ link, member, machineVersion, holdsState }: PeerLink): string | undefined {
    if (link.version < this.#level)
      return `the group uses version ${this.#level} of its protocol, and this member knows ${link.version}`;
    if (machineVersion >= this.#machineLevel) return undefined;
    const isOurs =
      this.#recorded.includes(link.peer) || this.#ofThisInstance.get(link.peer) === member;
    // Two instances of a group must meet whatever their levels are, so that one gives way or both report the split.
    if (holdsState && !isOurs) return undefined;
    return `the group is at level ${this.#machineLevel}, and this member knows ${machineVersion}`;
  }

  /**
   * Logs once that a member is refused because of its release. A member that is stopping looks the
   * same until the catalog shows that.
   */
  #reportIncompatible(peer: PeerId, times = (this.#incompatible.get(peer) ?? 0) + 1): void {
    const before = this.#incompatible.get(peer) ?? 0;
    this.#incompatible.set(peer, times);
    if (times < incompatibleMax || before >= incompatibleMax) return;
    const message = "a member's version is incompatible with its group, so it stays offline";
    const remedy = "install the release of the others on it";
    this.#init.context.log.warn(message, { peer, remedy });
  }

  /** Handles frames of the other end, in order. */
  received(bond: PeerLink, frames: readonly Frame[]): void {
    const { member } = bond;
    if (member === undefined || this.#byMember.get(member) !== bond) return;
    if (bond.memberKind !== "observer") return this.#init.listener.received(member, frames);
    const role = this.#has(this.#toWrite, bond.link.peer, bond.link) ? "writer" : "reader";
    const refused = frames.find((frame) => judgeFrame(frame, role) === "refuse");
    if (refused !== undefined) {
      const isWrite = judgeFrame(refused, "writer") === "take";
      const reason = isWrite ? "it may not write" : "an observer may not act as a member";
      return bond.link.close("not-allowed", reason);
    }
    const taken = frames.filter((frame) => judgeFrame(frame, role) === "take");
    this.#init.listener.received(member, taken);
  }

  /** Handles a part of a large frame. */
  receiving({ member }: PeerLink): void {
    if (member === undefined) return;
    this.#congestedMs = this.#now;
    this.#init.listener.receiving(member);
  }

  /** Handles room in the send queue of a link. */
  drained(): void {
    this.#congestedMs = this.#now;
    this.#init.listener.drained();
  }

  /** Handles the peers that the other end has bonds with, and whether it is halted. */
  announced(bond: PeerLink, { peers, isHalted }: Extract<BondMessage, { kind: "bonds" }>): void {
    if (bond.memberKind === "observer") return;
    bond.isHalted = isHalted === true;
    this.#revision++;
    const announced = peers.map((peer) => decodeId<PeerId>(peer));
    if (this.#lists.set(bond.link.peer, announced)) this.review();
  }

  /** Replaces a member that does not help this observer, if another one is available. */
  replaceBond(member: MemberId): void {
    const { link } = this.#byMember.get(member) ?? {};
    if (link === undefined || !this.#plan.hasOther(this.#now)) return;
    this.#plan.postpone(link.peer, this.#now);
    link.close("left");
  }

  /** Replaces an observer's worst bond if a member that it has no bond with is clearly better. */
  #preferBetter(): void {
    const { preferred } = this.#init;
    if (preferred === undefined) return;
    const [worst] = [...this.#bonds.values()].sort(
      (a, b) => this.#scoreOf(b.link.peer) - this.#scoreOf(a.link.peer),
    );
    const others = this.#plan.ready(this.#now).map((peer) => this.#scoreOf(peer));
    if (worst?.member === undefined) return;
    const score = this.#scoreOf(worst.link.peer);
    const info = this.#init.discovery.info(worst.link.peer);
    const scoreToBeat = info === undefined ? score : preferred.scoreToBeat(info, score);
    if (Math.min(...others) < scoreToBeat) this.replaceBond(worst.member);
  }

  /**
   * The score of a member, where lower is better. A member that was not measured has the worst
   * score.
   */
  #scoreOf(peer: PeerId): number {
    const info = this.#init.discovery.info(peer);
    return (info && this.#init.preferred?.scoreOf(info)) ?? Number.MAX_VALUE;
  }

  /** Closes the bond with a member that violated the protocol. Repeated violations ban it. */
  reportViolation(member: MemberId, reason: string): void {
    this.#byMember.get(member)?.link.close("protocol-violation", reason);
  }

  /** Handles a closed link. */
  ended(bond: PeerLink, reason: CloseReason): void {
    const { peer } = bond.link;
    const now = this.#now;
    const wasPending = this.#pending.delete(bond);
    if (reason.name === "incompatible" && reason.by === "remote") {
      this.#init.listener.alarm(peer, reason.text);
      if (bond.member !== undefined) this.#init.listener.refused(reason.text);
    }
    if (isViolation(reason)) this.#countViolation(peer, reason, bond.member !== undefined);
    const wasBonded = this.#forget(bond);
    if (wasBonded) this.#plan.lost(peer, now);
    // After a refusal the next bond would end in the same way, so it is not made at once.
    const hasFailed = wasBonded ? reason.name === "not-allowed" : wasPending;
    if (hasFailed) this.#plan.failed(peer, now);
    const isDenial =
      reason.name === "not-proven" || (reason.name === "not-found" && reason.by === "remote");
    if (wasPending && isDenial && this.#plan.denied(peer)) this.#init.listener.candidatesChanged();
    this.#dial();
  }

  /**
   * Counts a violation. For unauthenticated peers only a ban raises an alarm, since anyone can
   * connect.
   */
  #countViolation(peer: PeerId, { name, text }: CloseReason, wasBonded: boolean): void {
    if (wasBonded) this.#alarm(peer, text || name);
    if (this.#plan.violated(peer, this.#now)) this.#alarm(peer, "banned for ten minutes");
  }

  #alarm(peer: PeerId, reason: string): void {
    this.#init.context.log.error("a peer violated the protocol", { peer, reason });
    this.#init.listener.alarm(peer, reason);
  }

  get #now(): number {
    return this.#init.context.clock.monotonic();
  }

  #refusal(link: GroupLink, now: number) {
    const { peer } = link;
    if (this.#closed) return "left";
    if (!this.#hasStarted || this.#init.memberKind === "observer") return "not-found";
    if (this.#plan.isBanned(peer, now)) return "not-found";
    if (!this.#has(this.#toRead, peer, link)) return "not-allowed";
    if (this.#plan.prefersOwn(peer)) return "duplicate";
    return this.#pending.size >= bondLimits.pendingMax ? "overloaded" : undefined;
  }

  #begin(role: BondRole, link: GroupLink, hello: BondMessage | undefined): PeerLink {
    const { context, identity, machine, incarnation, memberKind } = this.#init;
    const { id, announced } = identity;
    const session = new PeerHandshake({
      role,
      network: context.networkId,
      group: id,
      announced,
      keys: identity.bondKeys,
      local: context.peer,
      remote: link.peer,
      nonce: context.random.bytes(32),
      incarnation,
      memberKind,
      signature: machine.signature,
      outlines: machine.outlines.map((one) => ({ ...one, isUsed: machine.hasUsed(one.version) })),
      holdsState: machine.holdsState(),
      latestVersion: machine.latestVersion,
      isReluctant: this.#init.isReluctant,
    });
    const bond = new PeerLink(this.#init, link, session, this, hello);
    if (link.closed) this.#plan.failed(link.peer, this.#now);
    else this.#pending.add(bond);
    return bond;
  }

  /** Removes a bond; true if it was the current one of its peer. */
  #forget(bond: PeerLink): boolean {
    const { member, link } = bond;
    if (member === undefined || this.#bonds.get(link.peer) !== bond) return false;
    this.#bonds.delete(link.peer);
    this.#byMember.delete(member);
    this.#lists.delete(link.peer);
    this.#init.context.log.debug("lost a bond", { peer: link.peer });
    this.#changed(bond, -1);
    this.#init.listener.down(member);
    return true;
  }

  #hasSlot({ memberKind }: PeerLink): boolean {
    if (memberKind === "observer") return this.#observers < bondLimits.observersMax;
    return this.#peers.length < bondLimits.bondsMax;
  }

  #changed({ memberKind, link }: PeerLink, by: 1 | -1): void {
    if (memberKind === "observer") {
      this.#observers += by;
      this.#reportIfFull(this.#observers, bondLimits.observersMax, "observers of one member");
      return;
    }
    this.#revision++;
    const others = this.#peers.filter((peer) => peer !== link.peer);
    this.#peers = by > 0 ? [...others, link.peer].sort() : others;
    this.#announce();
    this.#reportIfFull(this.#peers.length, bondLimits.bondsMax, "members of a group");
  }

  #reportIfFull(count: number, countMax: number, unit: string): void {
    const facts = { limit: `${countMax} ${unit}`, of: this.#init.identity.announced };
    if (count < countMax) return this.#problems.clear(LimitReached, facts);
    const message = `beyond ${facts.limit}, further nodes cannot join here: let fewer nodes join the group`;
    this.#problems.set(LimitReached, facts, message);
  }

  /** Announces the list of bonds to bonded peers, after a short delay that collects several changes. */
  #announce(): void {
    if (this.#closed || this.#init.memberKind === "observer") return;
    this.#announcement ??= this.#init.context.clock.after(bondLimits.announceDelayMs, () => {
      this.#announcement = undefined;
      const peers = this.#peers.map(encodeId);
      const message: BondMessage = { kind: "bonds", peers, isHalted: this.#isHalted };
      for (const peer of this.#peers) this.#bonds.get(peer)?.link.send(message);
    });
  }

  #dial(): void {
    if (!this.#hasStarted || this.#closed) return;
    this.#timer?.cancel();
    const now = this.#now;
    const scoreOf = this.#init.preferred && ((peer: PeerId) => this.#scoreOf(peer));
    for (const peer of this.#plan.due(now, scoreOf)) void this.#open(peer);
    const { nextMs } = this.#plan;
    if (nextMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#init.context.clock.after(Math.max(1, nextMs - now), () => this.#dial());
  }

  async #open(peer: PeerId): Promise<void> {
    const { context } = this.#init;
    using deadline = new Deadline(context.clock, bondLimits.dialTimeoutMs);
    try {
      const link = await context.open(this.#init.protocol, peer, { signal: deadline.signal });
      if (this.#closed) return link.close("left");
      if (!this.#plan.isDialling(peer)) return link.close("duplicate");
      this.#noteAttempt(peer);
      this.#begin("dialler", link, undefined);
    } catch (error) {
      context.log.debug("cannot reach a member", { peer, error });
      if (isMosaikError(error, "UNSUPPORTED", "protocol")) {
        // A node that is closing serves no version of the protocol either, but it has withdrawn its offer.
        if (this.#offering.includes(peer)) this.#reportIncompatible(peer);
        else this.#incompatible.delete(peer);
      }
      if (this.#plan.isDialling(peer)) this.#plan.failed(peer, this.#now);
      this.#dial();
    }
  }
}

/** Attempts after which a member without a common version of the protocol is reported. */
const incompatibleMax = 5;

/**
 * The link between two members of a group: first the handshake, then frames. Once both are
 * authenticated it is a bond.
 */
export class PeerLink {
  readonly link: GroupLink;
  /** The last known catalog entry of the peer at the other end. */
  info: PeerInfo | undefined;
  /** Whether the other end has announced that it is halted. */
  isHalted = false;
  isReluctant = false;
  #member: MemberId | undefined;
  #memberKind: MemberKind = "data";
  /** The latest version of the machine that the other end knows. */
  machineVersion = 0;
  /** True if the other end belonged to an instance of the group when the bond was made. */
  holdsState = false;
  readonly #session: PeerHandshake;
  readonly #owner: PeerLinks;
  readonly #deadline: Timer;
  readonly #priority: PriorityLinks;

  constructor(
    { context, protocol }: Pick<PeerLinksInit, "context" | "protocol">,
    link: GroupLink,
    session: PeerHandshake,
    owner: PeerLinks,
    hello: BondMessage | undefined,
  ) {
    this.link = link;
    this.#session = session;
    this.#owner = owner;
    this.#priority = new PriorityLinks({
      context,
      protocol,
      main: link,
      hello: () => session.priorityHello,
      received: this.listener.data,
    });
    this.#deadline = context.clock.after(bondLimits.handshakeTimeoutMs, () => {
      if (!session.established) link.close("timeout");
    });
    if (hello === undefined) {
      link.listen(this.listener);
      this.#perform(session.start());
    } else this.#perform(session.receive(hello));
  }

  /** Handlers for the underlying transport link. */
  readonly listener = {
    freesBytes: true,
    message: (message: BondMessage) => {
      this.#perform(this.#session.receive(message));
      if (message.kind === "bonds" && !this.link.closed) this.#owner.announced(this, message);
    },
    data: (frames: Uint8Array, count: number) => this.#data(frames, count),
    receiving: () => this.#owner.receiving(this),
    drained: () => this.#owner.drained(),
    closed: (reason: CloseReason) => {
      this.#deadline.cancel();
      this.#priority.close();
      this.#owner.ended(this, reason);
    },
  };

  /** The member at the other end, once it is authenticated. */
  get member(): MemberId | undefined {
    return this.#member;
  }

  /** The kind of the member at the other end. */
  get memberKind(): MemberKind {
    return this.#memberKind;
  }

  /** Sends a frame. An urgent frame takes the priority link while the main link is full. */
  send(frame: Uint8Array, sent: (() => void) | undefined, isUrgent: boolean): void {
    const link = (isUrgent && this.link.full && this.#priority.outbound) || this.link;
    if (!link.sendData(frame, sent)) this.#priority.open();
  }

  /** Returns the listener for a priority link of the other end, or `undefined` if it belongs to another bond. */
  acceptPriority(link: GroupLink, nonce: Uint8Array): LinkListener<BondMessage> | undefined {
    return this.#session.isOwnNonce(nonce) ? this.#priority.accept(link) : undefined;
  }

  #perform(step: BondStep): void {
    for (const message of step.send ?? []) this.link.send(message);
    if (step.refuse !== undefined) return this.link.close(step.refuse);
    if (step.established === undefined) return;
    this.#deadline.cancel();
    const { incarnation, memberKind } = step.established;
    this.#member = memberId(this.link.peer, incarnation);
    this.#memberKind = memberKind;
    this.machineVersion = step.established.latestVersion;
    this.holdsState = step.established.holdsState;
    this.isReluctant = step.established.isReluctant === true;
    this.#owner.established(this, step.established);
  }

  #data(bytes: Uint8Array, count: number): void {
    if (this.#member === undefined) {
      return this.link.close("protocol-violation", "data before the handshake was complete");
    }
    const frames = decodeFrames(bytes, count);
    this.#owner.received(this, frames);
    if (frames.length < count) this.link.close("protocol-violation", "malformed frame");
  }
}

/** True if we closed the link because the peer violated the protocol. */
function isViolation({ by, name }: CloseReason): boolean {
  const isFault =
    name === "not-proven" || name === "protocol-violation" || name === "frame-too-large";
  return by === "local" && isFault;
}
