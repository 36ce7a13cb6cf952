import type { GroupId } from "@mosaik/primitives";
import type { ProblemReporter, ServiceContext } from "@mosaik/transport";
import { whileRecent } from "@mosaik/transport/internal";
import { CommandFailed } from "../../problems.ts";

type Facts = { readonly group: GroupId; readonly machine: string };

/**
 * Reports the commands whose handlers have recently failed on this member. There is one problem for each name, so the
 * definition of the machine limits their number.
 */
export class CommandFailures implements Disposable {
  readonly #facts: Facts;
  readonly #problems: ProblemReporter;
  readonly #inEntry = new Set<string>();
  #hasCaughtUp = false;

  constructor({ diagnostics }: Pick<ServiceContext, "diagnostics">, facts: Facts) {
    this.#facts = facts;
    this.#problems = diagnostics.problems();
  }

  /** Ends the replay with which a member starts. If it falls behind later, what it has missed is news to it. */
  caughtUp(): void {
    this.#hasCaughtUp = true;
  }

  /** Notes a failure in the entry that is being applied. */
  failed(command: string): void {
    this.#inEntry.add(command);
  }

  /**
   * Reports the failures of an entry, unless it is replayed: a log keeps a failure long after its fix, and every restart
   * and every new observer would report it again.
   *
   * @param isOwn - True if this process has sent the entry, which it may do before it has caught up.
   */
  applied(isOwn: boolean): void {
    if (this.#inEntry.size === 0) return;
    if (this.#hasCaughtUp || isOwn) for (const command of this.#inEntry) this.#report(command);
    this.#inEntry.clear();
  }

  [Symbol.dispose](): void {
    this.#problems[Symbol.dispose]();
  }

  #report(command: string): void {
    // The error may quote the application's data, which not every reader of the diagnostics may see.
    const message = `the handler of "${command}" has thrown an error that is no \`Rejection\`, or has returned a promise, and may have changed the state; the log of the node has the error`;
    this.#problems.set(CommandFailed, { ...this.#facts, command }, message, {}, whileRecent);
  }
}
