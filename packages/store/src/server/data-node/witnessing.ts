import type { ServiceContext } from "@mosaik/transport";
import type { WitnessOffer } from "../../engine/wire.ts";
import type { KeyspaceMember } from "./member.ts";

/*
 * A data node's part in the reads whose client asks other voters itself (R27 in the rules of groups). A claim is a text
 * that the leader makes up for one voter, and that the client only passes on: "this member is a voter of this instance,
 * in this epoch and this term".
 */

function claimOf({ group, machine }: KeyspaceMember, term: number, voter: string): string {
  return `${group.overview.value.instance} ${machine.head.epoch} ${term} ${voter}`;
}

/** The voters that a client may ask. There are none unless this data node leads. */
export function offerWitnesses(context: ServiceContext, member: KeyspaceMember): WitnessOffer {
  const { role, term, members } = member.group.overview.value;
  const all = role === "leader" ? members.filter(({ voting }) => voting) : [];
  const others = all.filter(({ peer, bonded }) => bonded && peer !== context.peer);
  const needed = Math.floor(all.length / 2);
  const rttsMs = others.map(({ peer }) => context.connections.value.get(peer)?.rttMs ?? 0);
  return {
    needed,
    voters: others.map(({ peer, id }) => ({ peer, claim: claimOf(member, term, id) })),
    roundMs: rttsMs.sort((one, other) => one - other)[needed - 1] ?? 0,
  };
}

/** True if this data node is the voter that the claim names, and is still in that instance, epoch and term. */
export function confirmsClaim(member: KeyspaceMember, claim: string): boolean {
  const testimony = member.group.testify();
  if (testimony === undefined || !member.hasBegun) return false;
  if (testimony.instance !== member.machine.head.instance) return false;
  return claim === claimOf(member, testimony.term, testimony.member);
}

/** True if this data node may answer a read at once, provided that the client has all these claims confirmed. */
export function mayReadWitnessed(member: KeyspaceMember, claims: readonly string[]): boolean {
  const { instance, term } = member.group.overview.value;
  return (
    member.hasBegun &&
    member.group.mayReadWitnessed({
      instance,
      term,
      has: (voter) => claims.includes(claimOf(member, term, voter)),
    })
  );
}
