import type { GroupId, PeerId, Timer, Watch } from "@mosaik/primitives";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { switchReportMs } from "../../config.ts";
import type { GroupMember, GroupStatus } from "../../groups.ts";
import { SwitchDelayed } from "../../problems.ts";
import { isNeededForSwitch } from "./machine-upgrade.ts";

interface SwitchWatchInit {
  readonly context: Pick<ServiceContext, "clock" | "diagnostics" | "names">;
  readonly facts: { readonly group: GroupId; readonly machine: string };
  readonly status: Watch<GroupStatus>;
  /** True for a machine with levels, which also waits for absent members that have no vote (R20). */
  readonly needsAllMembers: boolean;
  /** The latest version of the machine on this node, or on a peer that it has a bond with. */
  readonly latestVersionOf: (peer: PeerId) => number | undefined;
}

/**
 * Names the members that keep a group from switching to a later version of its machine. Only the leader reports them,
 * because its bonds decide. Every member keeps the time, so that an election does not hide the problem.
 */
export class SwitchWatch {
  readonly #init: SwitchWatchInit;
  readonly #problems: ProblemReporter;
  #watching: Disposable | undefined;
  #timer: Timer | undefined;
  #isOverdue = false;

  constructor(init: SwitchWatchInit) {
    this.#init = init;
    this.#problems = init.context.diagnostics.problems();
  }

  start(): void {
    this.#watching = this.#init.status.subscribe(() => this.#review());
  }

  close(): void {
    this.#timer?.cancel();
    this.#watching?.[Symbol.dispose]();
    this.#problems[Symbol.dispose]();
  }

  #review(): void {
    const { context, status, latestVersionOf, needsAllMembers } = this.#init;
    const { members, role, machineVersion = Number.POSITIVE_INFINITY } = status.value;
    const isUpgraded = ({ peer, bonded }: GroupMember): boolean =>
      bonded && (latestVersionOf(peer) ?? 0) > machineVersion;
    if (members.some(isUpgraded)) {
      this.#timer ??= context.clock.after(switchReportMs, () => {
        this.#isOverdue = true;
        this.#review();
      });
    } else {
      this.#timer?.cancel();
      this.#timer = undefined;
      this.#isOverdue = false;
    }
    if (!this.#isOverdue || role !== "leader") return this.#problems.clear(SwitchDelayed);
    this.#problems.replace(() => {
      for (const member of members)
        if ((needsAllMembers || isNeededForSwitch(member)) && !isUpgraded(member))
          this.#report(member, machineVersion);
    });
  }

  #report({ peer, bonded, voting }: GroupMember, version: number): void {
    const { context, facts } = this.#init;
    const member = context.names.inText(peer);
    const absence = voting ? "is a voter and is away" : "is away";
    const why = bonded ? "runs a release without a later version" : absence;
    const message = `version ${version} of '${facts.machine}' stays in force, because ${member} ${why}`;
    this.#problems.set(SwitchDelayed, { ...facts, peer, member }, message);
  }
}
