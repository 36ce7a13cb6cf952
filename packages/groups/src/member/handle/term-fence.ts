import { type GroupId, type Logger, MosaikError, type Watch } from "@mosaik/primitives";
import { interrupt } from "@mosaik/primitives/internal";
import type { GroupStatus } from "../../groups.ts";

/** True if a member that led with the status `before` no longer has that leadership. */
export function hasLostLead(before: GroupStatus, now: GroupStatus): boolean {
  return !now.isLeader || now.term !== before.term || now.instance !== before.instance;
}

/**
 * Keeps the commands of a leader's functions and handlers out of later terms. All of them share it, so that their
 * commands can share log entries.
 */
export class TermFence {
  readonly #ending = new AbortController();
  readonly #group: GroupId;
  readonly #log: Logger;
  #hasWarned = false;

  /** @param status - The status of a member that leads now. */
  constructor(group: GroupId, status: Watch<GroupStatus>, log: Logger) {
    this.#group = group;
    this.#log = log;
    const first = status.value;
    const end = (): void => {
      watching[Symbol.dispose]();
      const message = `the command was not applied, because it comes from lead(), whose leadership of term ${first.term} has ended; if it is right under any leader, send it in node.outside()`;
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

  /** Logs the first command that the fence refuses, because the rejection may be ignored. */
  noteFailure(error: unknown): void {
    if (this.#hasWarned || !this.signal.aborted || error !== this.signal.reason) return;
    this.#hasWarned = true;
    this.#log.warn("a command of a former leader was refused", { group: this.#group, error });
  }
}
