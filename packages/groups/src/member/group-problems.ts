import type { GroupId, Timer, Watch } from "@mosaik/primitives";
import type { ServiceContext } from "@mosaik/transport";
import { notBegunReportMs, offlineReportMs } from "../config.ts";
import type { GroupMember, GroupStatus } from "../groups.ts";

/** The problems of a group in the status of its node, for all members that it has here one after the other. */
export class GroupProblems {
  readonly #context: ServiceContext;
  readonly #group: GroupId;
  readonly #shown = new Map<string, { readonly message: string; readonly problem: Disposable }>();
  #offline: Timer | undefined;

  constructor(context: ServiceContext, group: GroupId) {
    this.#context = context;
    this.#group = group;
  }

  close(): void {
    this.#offline?.cancel();
    for (const name of [...this.#shown.keys()]) this.#show(name, undefined);
  }

  /** Shows the problems of the present member. Called when its state, conflicts or alarms have changed. */
  update(status: Watch<GroupStatus>): void {
    const { state, reason, online, conflicts, alarms } = status.value;
    const own = alarms.findLast(({ peer }) => peer === this.#context.peer);
    const isHalted = state === "halted";
    this.#show(
      "group.halted",
      isHalted ? `the member of a group has stopped: ${reason}` : undefined,
    );
    this.#show(
      "group.split",
      conflicts.length > 0
        ? "a group has split in two (split brain): choose the part to keep with `mosaik groups keep`"
        : undefined,
    );
    this.#show("group.alarm", own?.reason);
    if (online || state !== "running") {
      this.#offline?.cancel();
      this.#offline = undefined;
      this.#show("group.offline", undefined);
    } else {
      // A member that waited for the others may have found them, and is catching up now.
      if (this.#shown.has("group.offline"))
        this.#show("group.offline", this.#whyOffline(status.value));
      this.#offline ??= this.#context.clock.after(notBegunReportMs, () => {
        const { seeds, connections } = this.#context;
        const hasJoined = seeds.length === 0 || connections.value.size > 0; // else the seeds are reported
        if (status.value.reason !== undefined && hasJoined)
          return this.#reportOffline(status.value);
        const restMs = offlineReportMs - notBegunReportMs;
        const report = (): void => this.#reportOffline(status.value);
        this.#offline = this.#context.clock.after(restMs, report);
      });
    }
  }

  #whyOffline(status: GroupStatus): string {
    return this.#context.names.inText(offlineText(status));
  }

  #reportOffline(status: GroupStatus): void {
    const message = this.#whyOffline(status);
    this.#context.log.warn(message, { group: this.#group });
    this.#show("group.offline", message);
  }

  /** Shows a problem under a name, in place of the one that has it; `undefined` for none. */
  #show(name: string, message: string | undefined): void {
    const shown = this.#shown.get(name);
    if (shown?.message === message) return;
    shown?.problem[Symbol.dispose]();
    this.#shown.delete(name);
    if (message === undefined) return;
    const facts = { group: this.#group };
    const problem = this.#context.diagnostics.addProblem(name, message, facts);
    this.#shown.set(name, { message, problem });
  }
}

/** The cause and the remedy for a member that stays offline. */
export function offlineText({
  members,
  reason,
  catchUp,
  hasLostData,
}: {
  readonly members: readonly Pick<GroupMember, "voting" | "bonded">[];
} & Pick<GroupStatus, "reason" | "catchUp" | "hasLostData">): string {
  if (hasLostData) {
    return "the data of a group was damaged or removed on this node: start the other members, or restore a backup if there are none";
  }
  if (reason !== undefined) {
    return `a group has not begun, so it accepts no writes: ${reason}; start the other members`;
  }
  if (catchUp !== undefined) {
    return "a member of a group is still catching up, so its reads are outdated; `mosaik groups status` shows its progress";
  }
  const voters = members.filter(({ voting }) => voting);
  const present = voters.filter(({ bonded }) => bonded);
  const count = `${present.length} of ${voters.length} voters answer`;
  const why =
    present.length * 2 > voters.length
      ? `${count}, but elect none, as when they have lost their data, or their leader cannot reach this member; see their warnings`
      : `${count}, and more than half must; start the others`;
  return `a group has had no leader for a minute, so it accepts no writes: ${why}`;
}
