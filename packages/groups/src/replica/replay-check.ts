import { MosaikError } from "@mosaik/primitives";
import type { RawDefinition } from "../machine/machine-definition.ts";
import type { HashRecord } from "../raft/log.ts";
import type { StoredState } from "../raft/node.ts";

type Machine = Pick<RawDefinition, "name" | "explainChangedResults">;

/**
 * Keeps a restart from changing the past. A member stores the hash of its results in its log. After a crash it applies
 * the commands since its snapshot again, perhaps with the code of another release, and must arrive at the same hash.
 *
 * Until it has, the stored hash stays as it is, and no snapshot may be taken. So the old release can still run.
 */
export class ReplayCheck {
  readonly #machine: Machine;
  readonly #accepted: string | undefined;
  #results: HashRecord;
  #isPending: boolean;

  /** @param accepted - The code of a difference that an operator has accepted. */
  constructor(machine: Machine, stored: StoredState | undefined, accepted: string | undefined) {
    this.#machine = machine;
    this.#accepted = accepted;
    this.#results = stored?.hard.results ?? noResults;
    this.#isPending = this.#results.position > (stored?.snapshot?.index ?? 0);
  }

  /** The hash to store. It covers the last command that was applied, in this process or before it. */
  get results(): HashRecord {
    return this.#results;
  }

  /** True until the replay has arrived at the stored hash. */
  get isPending(): boolean {
    return this.#isPending;
  }

  /** Takes the hash after an entry. Returns an error if the member must not start. */
  applied(results: HashRecord, hasCommands: boolean): MosaikError | undefined {
    // While the check is pending, every entry counts, because this release may find no commands where there were some.
    if (!hasCommands && !this.#isPending) return undefined;
    if (this.#isPending) {
      if (results.position !== this.#results.position) return undefined;
      // The code names the stored results, so an option that is left in place accepts no change of later results. It
      // leaves out the new hash, which a machine that is not deterministic would change at every start.
      const code = `${results.position}-${this.#results.hash.toString(36)}`;
      if (results.hash !== this.#results.hash && code !== this.#accepted)
        return this.#refusal(code);
      this.#isPending = false;
    }
    this.#results = results;
    return undefined;
  }

  /** Called when a snapshot has replaced the state. One from another member may leave nothing to replay. */
  restored(position: number): void {
    if (position >= this.#results.position) this.#isPending = false;
  }

  /** Forgets results that the majority has contradicted. They would keep a rollback from starting with the right ones. */
  withdraw(): void {
    this.#results = noResults;
  }

  #refusal(code: string): MosaikError {
    const { position } = this.#results;
    const explanation = this.#machine.explainChangedResults?.(position);
    if (explanation !== undefined)
      return new MosaikError("INCOMPATIBLE", explanation, {
        detail: "machine",
        data: { position },
      });
    const message =
      `the machine "${this.#machine.name}" gives other results than it gave before for its stored commands up to position ${position}, ` +
      "so this member does not start. Its data is unchanged, and the old release can run again. If you have changed the rules, " +
      "raise `version` and pass the old definition as `previous`. If not, `apply` depends on more than its state and command. " +
      `To let the new results replace those that callers were given, join with acceptChangedResults: "${code}"`;
    return new MosaikError("INCOMPATIBLE", message, {
      detail: "machine",
      data: { position, difference: code },
    });
  }
}

const noResults: HashRecord = { position: 0, hash: 0 };
