import { confirmsWith } from "./leader.ts";
import type { MemberId } from "./membership.ts";
import type { Core } from "./state.ts";

/** What a voter tells a reader that asks it directly (R27). */
export interface Testimony {
  readonly instance: string;
  readonly term: number;
  readonly member: MemberId;
}

/** The members that a reader asks whether they are still in a term of an instance (R27). */
export interface ReadWitnesses {
  readonly instance: string;
  readonly term: number;
  has(member: MemberId): boolean;
}

/** The testimony of a voter that follows a leader. A member that may have forgotten a later term gives none (R19, R27). */
export function testimonyOf(core: Core): Testimony | undefined {
  if (core.halted !== undefined || core.mayHaveLostData || !core.isPromotable) return undefined;
  if (core.role.state !== "follower" || core.leader === undefined) return undefined;
  return { instance: core.instance, term: core.term, member: core.id };
}

/** The read index of a leader that is a majority together with the witnesses of a read (R27). */
export function witnessedReadIndex(core: Core, witnesses: ReadWitnesses): number | undefined {
  const { role } = core;
  if (role.state !== "leader" || core.halted !== undefined || core.mayHaveLostData)
    return undefined;
  if (witnesses.instance !== core.instance) return undefined;
  return confirmsWith(core, role, witnesses.term, witnesses.has) ? core.commit : undefined;
}
