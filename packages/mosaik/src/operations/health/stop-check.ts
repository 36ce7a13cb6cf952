import { matchName } from "@mosaik/primitives/internal";
import { spaceOfMachine } from "@mosaik/store/internal";
import { FilesRemoved } from "@mosaik/transport/internal";
import { hasHungDisk, type ObservedGroup, type ObservedMember } from "../snapshot/groups.ts";
import type { NetworkSnapshot } from "../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../snapshot/observed-node.ts";
import { isDataNode, spacesOffered } from "../snapshot/spaces.ts";
import { countOf } from "./format.ts";
import { isKeyspace, plainName } from "./problems/groups.ts";
import { formatEnds, relayedVotersRemedy } from "./problems/relays.ts";
import { type RelayedVoters, relayedVotersOf } from "./relayed-voters.ts";

/** A shorter text is not taken for the start of a peer id, because a name such as `db` could match by chance. */
const idDigitsMin = 8;

/** The reason of {@link StopCheck} for a name that no present or disappeared node has. */
export function unknownNodeReason(name: string): string {
  return `no present or disappeared node has the name or id '${name}'`;
}

/**
 * Decides whether writes would go on if a data node were stopped. That takes a majority of other voters that are
 * healthy and connected to each other, without this node as their relay. The health of the node itself does not count:
 * if one of three data nodes is sick, it may be stopped, but the two healthy nodes may not.
 */
export class StopCheck {
  readonly #name: string;
  /** The number of each voter's disk writes when enough voters were first seen ready, by group and member. */
  readonly #writes = new Map<string, number>();

  constructor(name: string) {
    this.#name = name;
  }

  /** Returns the reason why the node must not be stopped yet, if there is one. Call it again with each new snapshot. */
  obstacle(snapshot: NetworkSnapshot): string | undefined {
    const isIt = ({ peer }: { readonly peer: string }): boolean => this.#is(snapshot, peer);
    const all = snapshot.groups.filter(isKeyspace);
    const running = snapshot.nodes.filter(isIt);
    const known = running.length > 0 ? running : snapshot.gone.filter(isIt);
    const unseen = known
      .flatMap(spacesOffered)
      .find((space) => !all.some(({ name }) => spaceOfMachine(name) === space));
    if (unseen !== undefined) return "the data nodes do not answer, or do not allow inspection";
    if (!all.some(({ members }) => members.some(isIt))) {
      if (known.length === 0) return unknownNodeReason(this.#name);
      if (!known.some(isDataNode)) return "no data node has that name, only another kind of node";
      // No group lists the node as a member. A running node has to confirm that, because it may just have got a replica.
      if (running.some(isAwaited)) return "it has not said yet what it holds";
    }
    // Stopping a member whose disk hangs takes nothing from its group, because it confirms no write anyway. If it were
    // refused, a group with two such disks could never have either of them replaced.
    const groups = all.filter(
      (group) =>
        group.members.filter(isIt).some(({ own }) => own === undefined || !hasHungDisk(own)) ||
        this.#separated(snapshot, group).length > 0,
    );

    const [unready] = groups.flatMap((group) => this.#shortage(snapshot, group, whyNotReady) ?? []);
    if (unready !== undefined) {
      this.#writes.clear();
      return unready;
    }
    // A node stays ready for the first seconds in which its disk hangs, so each voter has to show that it still writes.
    const [unproven] = groups.flatMap((group) => {
      const whyNot = (voter: ObservedMember) =>
        whyNotReady(voter) ?? this.#whyUnproven(group, voter);
      return this.#shortage(snapshot, group, whyNot) ?? [];
    });
    if (unproven !== undefined) return unproven;

    // The node may be the relay between the voters of another space, so wait until all data nodes have reported.
    const mayRelay = running.some((node) => isAwaited(node) || (node.relay?.circuits ?? 0) > 0);
    const awaited = snapshot.nodes.find(
      (node) =>
        (isDataNode(node) || spacesOffered(node).length > 0) && !isIt(node) && isAwaited(node),
    );
    if (!mayRelay || awaited === undefined) return undefined;
    return `${snapshot.nameOf(awaited.peer)} has not said yet whether it needs it as a relay`;
  }

  /** The voters that would lose each other, because the node is their only relay. */
  #separated(snapshot: NetworkSnapshot, group: ObservedGroup): RelayedVoters[] {
    return relayedVotersOf(snapshot, group).filter(
      ({ relay, hasSpareRelay }) => this.#is(snapshot, relay) && !hasSpareRelay,
    );
  }

  #is({ nameOf }: NetworkSnapshot, peer: string): boolean {
    const id = this.#name.length >= idDigitsMin ? peer : "";
    return matchName([peer], this.#name, () => ({ name: nameOf(peer), id })).length > 0;
  }

  /** Returns why the other voters of a group do not form a working majority, or `undefined` if they do. */
  #shortage(
    snapshot: NetworkSnapshot,
    group: ObservedGroup,
    whyNot: (voter: ObservedMember) => string | undefined,
  ): string | undefined {
    const needed = Math.floor(group.voters / 2) + 1;
    const fit: ObservedMember[] = [];
    const reasons = [
      `${plainName(group)} needs ${needed} of its ${countOf(group.voters, "voter")}`,
    ];
    for (const member of group.members) {
      // A replica that has moved away may still take itself for a voter.
      const votes = member.voting && member.id in group.best.members;
      if (!votes || this.#is(snapshot, member.peer)) continue;
      const reason = hasLostFiles(snapshot, member) ? "has lost its files" : whyNot(member);
      if (reason === undefined) fit.push(member);
      else reasons.push(`${snapshot.nameOf(member.peer)} ${reason}`);
    }
    const separated = this.#separated(snapshot, group);
    const staysConnected = (one: ObservedMember, other: ObservedMember): boolean =>
      one.own?.members[other.id]?.bonded === true &&
      !separated.some(({ ends }) =>
        ends.every(({ peer }) => peer === one.peer || peer === other.peer),
      );
    const canLead = (one: ObservedMember): boolean =>
      fit.filter((other) => staysConnected(one, other)).length >= needed;
    if (fit.some(canLead)) return undefined;
    if (separated.length > 0) {
      const pairs = separated.map((pair) => `between ${formatEnds(snapshot, pair)}`);
      reasons.push(`${this.#name} is the only relay ${pairs.join(", ")}: ${relayedVotersRemedy}`);
    } else if (fit.length >= needed) reasons.push("the others are not connected to each other");
    return reasons.join("; ");
  }

  #whyUnproven(group: ObservedGroup, { id, own }: ObservedMember): string | undefined {
    if (own?.diskWrites === undefined) return undefined;
    const key = `${group.id} ${id}`;
    const before = this.#writes.get(key) ?? own.diskWrites;
    this.#writes.set(key, before);
    return own.diskWrites === before ? "has not finished a write to its disk" : undefined;
  }
}

/** True if a node can be expected to report its groups, and has not done so yet. */
function isAwaited({ access, groups }: ObservedNode): boolean {
  return (access === "opening" || access === "open") && groups === undefined;
}

/** True if a member's files were deleted. It can still write to those that are open, but loses them when it exits. */
function hasLostFiles({ nodes }: NetworkSnapshot, { peer }: ObservedMember): boolean {
  const { problems } = nodes.find((node) => node.peer === peer) ?? {};
  return problems?.listed.some(({ name }) => name === FilesRemoved.name) ?? false;
}

function whyNotReady({ own }: ObservedMember): string | undefined {
  if (own === undefined) return "does not answer";
  if (hasHungDisk(own)) return "has a disk that hangs";
  return own.ready ? undefined : "is not ready";
}
