import { type GroupId, MosaikError, type Watch } from "@mosaik/primitives";
import { interrupt } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { leadStopMs } from "../../config.ts";
import type { GroupStatus } from "../../groups.ts";

interface TermFenceInit {
  readonly context: Pick<ServiceContext, "clock" | "log" | "lifecycle">;
  readonly group: GroupId;
  /** The status of a member that leads now. */
  readonly status: Watch<GroupStatus>;
}

/** True if a member that led with the status `before` no longer has that leadership. */
export function hasLostLead(before: GroupStatus, now: GroupStatus): boolean {
  return !now.isLeader || now.term !== before.term || now.instance !== before.instance;
}

/**
 * Keeps the commands of the code that a leader's functions have started out of later terms. All functions share it, so
 * that their commands can share log entries.
 */
export class TermFence {
  readonly #ending = new AbortController();
  readonly #init: TermFenceInit;
  #endedAtMs = Number.POSITIVE_INFINITY;
  #hasWarned = false;

  constructor(init: TermFenceInit) {
    this.#init = init;
    const { context, status } = init;
    const first = status.value;
    const end = (): void => {
      watching[Symbol.dispose]();
      this.#endedAtMs = context.clock.monotonic();
      const message = `the command was not applied, because it comes from code that was started in lead(), whose leadership of term ${first.term} has ended; open shared sockets, servers and timers in node.outside(), and send a command there if it is right under any leader`;
      interrupt(this.#ending, new MosaikError("CLOSED", message));
    };
    const watching = status.subscribe((now) => {
      if (hasLostLead(first, now)) end();
    }, end);
  }

  /** Aborts when the leadership ends. Unlike the signal of a function, it does not when that is only told to stop. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** True if the leadership ended so long ago that even a function that is slow to stop has had its time. */
  get hasLongEnded(): boolean {
    return this.#init.context.clock.monotonic() - this.#endedAtMs >= leadStopMs;
  }

  /** True if it belongs to this group on the node with this lifecycle, even if that has joined the group anew. */
  guards(group: GroupId, lifecycle: ServiceContext["lifecycle"]): boolean {
    return group === this.#init.group && lifecycle === this.#init.context.lifecycle;
  }

  /** Logs the first command that the fence has refused, because the rejection may be ignored. */
  noteFailure(error: unknown): void {
    if (this.#hasWarned || !this.signal.aborted || error !== this.signal.reason) return;
    this.#hasWarned = true;
    const { context, group } = this.#init;
    context.log.warn("a command of a former leader was refused", { group, error });
  }
}
