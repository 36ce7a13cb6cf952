import { spaceOfMachine } from "@mosaik/store/internal";
import { hasHungDisk, type ObservedGroup, type ObservedMember } from "../snapshot/groups.ts";
import type { NetworkSnapshot } from "../snapshot/network-snapshot.ts";
import { isDataNode, spacesOffered } from "../snapshot/spaces.ts";
import { countOf } from "./format.ts";
import { isKeyspace, plainName } from "./problems/groups.ts";

/** A shorter text is not taken for the start of a peer id, because a name such as `db` could match by chance. */
const idDigitsMin = 8;

/**
 * Decides whether writes would go on without a data node. Only the other voters count, so a sick data node may be
 * stopped while its healthy peers may not.
 */
export class StopCheck {
  readonly #name: string;
  /** The number of each voter's disk writes when enough voters were first seen ready, by group and member. */
  readonly #writes = new Map<string, number>();

  constructor(name: string) {
    this.#name = name;
  }

  /** Says what speaks against the stop, if anything does. Call it again with each new snapshot. */
  obstacle(snapshot: NetworkSnapshot): string | undefined {
    const isIt = ({ peer }: { readonly peer: string }): boolean => this.#is(snapshot, peer);
    const all = snapshot.groups.filter(isKeyspace);
    const running = snapshot.nodes.filter(isIt);
    const known = running.length > 0 ? running : snapshot.gone.filter(isIt);
    const unseen = known
      .flatMap(spacesOffered)
      .find((space) => !all.some(({ name }) => spaceOfMachine(name) === space));
    if (unseen !== undefined) return "the data nodes do not answer, or do not allow inspection";
    const its = all.filter(({ members }) => members.some(isIt));
    if (its.length === 0) {
      if (!known.some(isDataNode)) return "no data node of that name is known";
      // It seems to hold nothing. If it can answer, it has to confirm that, because it may just have been given a copy.
      const isAwaited = running.some(
        ({ access, groups }) => (access === "opening" || access === "open") && !groups,
      );
      return isAwaited ? "it has not said yet what it holds" : undefined;
    }
    // A member whose disk hangs confirms no write anyway. If two disks hang, one has to be replaced first.
    const groups = its.filter(({ members }) =>
      members.filter(isIt).some(({ own }) => own === undefined || !hasHungDisk(own)),
    );

    const [unready] = groups.flatMap((group) => this.#shortage(snapshot, group, whyNotReady) ?? []);
    if (unready !== undefined) {
      this.#writes.clear();
      return unready;
    }
    // A node stays ready for the first seconds in which its disk hangs, so each has to show that it still writes.
    return groups.flatMap((group) => {
      const whyNot = (voter: ObservedMember) =>
        whyNotReady(voter) ?? this.#whyUnproven(group, voter);
      return this.#shortage(snapshot, group, whyNot) ?? [];
    })[0];
  }

  #is({ nameOf }: NetworkSnapshot, peer: string): boolean {
    const name = this.#name;
    return nameOf(peer) === name || (name.length >= idDigitsMin && peer.startsWith(name));
  }

  /** Says why the other voters of a group are no working majority, unless they are one. */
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
    const canLead = ({ own }: ObservedMember): boolean =>
      fit.filter(({ id }) => own?.members[id]?.bonded).length >= needed;
    if (fit.some(canLead)) return undefined;
    if (fit.length >= needed) reasons.push("the others are not connected to each other");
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

/** Such a node goes on writing to the files that it has open, but they end with its process. */
function hasLostFiles({ nodes }: NetworkSnapshot, { peer }: ObservedMember): boolean {
  const { problems = [] } = nodes.find((node) => node.peer === peer) ?? {};
  return problems.some(({ name }) => name === "data.removed");
}

function whyNotReady({ own }: ObservedMember): string | undefined {
  if (own === undefined) return "does not answer";
  if (hasHungDisk(own)) return "has a disk that hangs";
  return own.ready ? undefined : "is not ready";
}
