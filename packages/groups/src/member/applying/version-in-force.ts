import type { Watch } from "@mosaik/primitives";
import { bondLimits } from "../../config.ts";
import type { GroupStatus } from "../../groups.ts";
import type { PeerLinks } from "../../peers/peer-links.ts";
import type { Replica } from "../../replica/replica.ts";

interface VersionInForceInit {
  /** The versions of the machine that this release has, oldest first. */
  readonly versions: readonly { readonly version: number }[];
  readonly replica: Pick<Replica<unknown, unknown, unknown, unknown>, "versions" | "level">;
  readonly bonds: Pick<PeerLinks, "machineVersions">;
  readonly status: Watch<GroupStatus>;
  /** True while the member could still take its commands along to another instance of the group. */
  readonly mayMerge: () => boolean;
}

/**
 * Works out which version of the machine will apply a command. Once the group has begun, the replica knows. Until
 * then it depends on the members, because a group begins with the latest version that all its voters are known to have.
 */
export class VersionInForce {
  readonly #init: VersionInForceInit;

  constructor(init: VersionInForceInit) {
    this.#init = init;
  }

  /** The version that would apply a command now. */
  get present(): number {
    return this.#among(this.#init.status.value.members);
  }

  /** The oldest version that may come to apply a command which is sent now. */
  get oldest(): number {
    const { replica, versions, mayMerge } = this.#init;
    const machine = replica.versions;
    // The other instance in a merge may still be at the first version.
    if (machine?.hasBegun && machine.switchedTo && !mayMerge()) return machine.rules.version;
    return versions[0]?.version ?? 0;
  }

  /** False if the member is offline, and the group may have moved to a later version without it. */
  get isKnown(): boolean {
    const { versions, status } = this.#init;
    if (versions.length <= 1 || status.value.online) return true;
    return !this.#isUndecided && this.present === versions.at(-1)?.version;
  }

  /**
   * True if this member leads, and should begin the group without waiting for a command. An observer has bonds with
   * only a few members, so in a larger group it would never learn that they all have a later version.
   */
  get shouldBegin(): boolean {
    if (!this.#isUndecided) return false;
    const { role, members } = this.#init.status.value;
    return (
      role === "leader" && members.length > bondLimits.sourcesMax && this.present > this.oldest
    );
  }

  /** The version, or the level of a machine that has levels, to show in a status that is about to be published. */
  shownIn({ online, members }: Pick<GroupStatus, "online" | "members">): number | undefined {
    const { level } = this.#init.replica;
    if (level !== undefined) return level;
    return online || !this.#isUndecided ? this.#among(members) : undefined;
  }

  get #isUndecided(): boolean {
    const { versions, replica } = this.#init;
    return versions.length > 1 && !replica.versions?.hasBegun;
  }

  #among(members: GroupStatus["members"]): number {
    const { replica, versions, bonds } = this.#init;
    const machine = replica.versions;
    if (machine === undefined) return this.oldest;
    if (machine.hasBegun) return machine.rules.version;
    if (members.some(({ voting, bonded }) => voting && !bonded)) return this.oldest;
    const common = Math.min(...bonds.machineVersions);
    return versions.findLast(({ version }) => version <= common)?.version ?? this.oldest;
  }
}
