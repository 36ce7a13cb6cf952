import type { GroupMember, GroupStatus } from "../../groups.ts";
import { VersionCommand, type VersionedMachine } from "../../machine/machine-versions.ts";
import type { MemberId } from "../../raft/membership.ts";

/** True if the group does not switch to a version until this member knows it. */
export function isNeededForSwitch({ voting, bonded }: GroupMember): boolean {
  return voting || bonded;
}

/**
 * Announces which version this member knows. On the leader, it also switches the group once every
 * member knows a later version.
 */
export class MachineUpgrade {
  /** The term and the bonds at the last change of the status. */
  #peers = "";
  #isAnnounced = false;
  #isPending = false;

  /** The command that is due after a change of the status, if any. Call `ended` when it has ended. */
  next(
    machine: VersionedMachine<never, unknown, never, unknown>,
    me: MemberId,
    { online, role, term, bonds, members }: GroupStatus,
  ): VersionCommand | undefined {
    const { latest, known, rules, failed } = machine;
    if (latest === rules.version) return undefined;
    // A member without a bond may return with an earlier release. If it returns with this release,
    // it announces its version again.
    for (const { id, bonded } of members) if (!bonded) known.delete(id);
    // A leader has watched the bonds only during its own term, so it may have missed a rollback before that.
    for (const [id, announced] of known) if (announced.term < term) known.delete(id);
    const peers = `${term} ${bonds.join()}`;
    if (peers !== this.#peers) this.#isAnnounced = false;
    this.#peers = peers;
    if (!online || this.#isPending) return undefined;
    if (!this.#isAnnounced || known.get(me)?.version !== latest) {
      this.#isAnnounced = true;
      return this.#begin("knows", latest, me);
    }
    if (role !== "leader") return undefined;
    const needed = members.filter(isNeededForSwitch);
    const common = Math.min(...needed.map(({ id }) => known.get(id)?.version ?? rules.version));
    if (common <= rules.version || common === failed) return undefined;
    return this.#begin("switch", common, me);
  }

  /** Called when a command was applied, or has failed and is due again. */
  ended(isApplied: boolean): void {
    this.#isPending = false;
    if (!isApplied) this.#isAnnounced = false;
  }

  #begin(kind: VersionCommand["kind"], version: number, me: MemberId): VersionCommand {
    this.#isPending = true;
    return new VersionCommand(kind, version, me);
  }
}
