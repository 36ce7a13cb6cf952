import { decodeKey, showValue } from "../../../keyspace/src/index.ts";
import { KeyspaceMachine } from "../../../keyspace/src/state/machine.ts";
import type { Values } from "./events.ts";
import { Book, Cache } from "./program.ts";

/** The application's data after one write of the log. */
export interface Step {
  readonly version: number;
  /** When a data node first applied it. */
  readonly at: number;
  /** `epoch`: the key space was started, restored or recovered, and `changes` is its whole content. */
  readonly cause: "write" | "expiry" | "epoch";
  readonly changes: Values;
  readonly state: Values;
}

type Recorded = Omit<Step, "state">;

/** The log that is being recorded. Simulations run one after the other. */
let recording: FinalLog | undefined;

const { apply } = KeyspaceMachine.prototype;
KeyspaceMachine.prototype.apply = function (this: KeyspaceMachine, command) {
  const { version, epoch } = this.head;
  const result = apply.call(this, command);
  recording?.add(this, version, epoch !== this.head.epoch);
  return result;
};

/**
 * What the data nodes have applied. This is the one place where the simulation looks inside: with the order of the writes
 * known, linearizability takes one pass instead of a search.
 */
export class FinalLog implements Disposable {
  readonly violations: string[] = [];
  readonly #now: () => number;
  readonly #steps = new Map<number, Recorded>();

  constructor(now: () => number) {
    this.#now = now;
    recording = this;
  }

  /** All steps in order, beginning with an empty state. */
  steps(): Step[] {
    const steps: Step[] = [{ version: 0, at: 0, cause: "epoch", changes: {}, state: {} }];
    for (const step of [...this.#steps.values()].sort((a, b) => a.version - b.version)) {
      const merged = { ...(step.cause === "epoch" ? {} : steps.at(-1)?.state), ...step.changes };
      const state = Object.fromEntries(
        Object.entries(merged).filter(([, value]) => value !== null),
      );
      steps.push({ ...step, state });
    }
    return steps;
  }

  /** Notes what a machine has changed after a version. */
  add(machine: KeyspaceMachine, after: number, isNewEpoch: boolean): void {
    const at = this.#now();
    if (isNewEpoch) {
      const content = [Book, Cache].flatMap((collection) =>
        [...machine.view(collection).scan({})].map(([key, { value }]) => [
          `${collection.name}/${decodeKey(key)}`,
          showValue(collection.codec, value),
        ]),
      );
      return this.#note({
        version: machine.head.epoch,
        at,
        cause: "epoch",
        changes: Object.fromEntries(content),
      });
    }
    const logged = [...machine.store.log.after(after)].filter(
      ({ collection }) => collection.name === Book.name || collection.name === Cache.name,
    );
    for (const [version, ofWrite] of Map.groupBy(logged, ({ change }) => change.version)) {
      const changes = ofWrite.map(({ collection, change }) => [
        `${collection.name}/${change.kind === "cleared" ? "" : decodeKey(change.key)}`,
        change.kind === "put" ? showValue(collection.codec, change.entry.value) : null,
      ]);
      const cause = ofWrite[0]?.change.kind === "expired" ? "expiry" : "write";
      this.#note({ version, at, cause, changes: Object.fromEntries(changes) });
    }
  }

  [Symbol.dispose](): void {
    recording = undefined;
  }

  #note(step: Recorded): void {
    const known = this.#steps.get(step.version);
    if (known === undefined) return void this.#steps.set(step.version, step);
    const [one, other] = [JSON.stringify(known.changes), JSON.stringify(step.changes)];
    if (one !== other)
      this.violations.push(`data nodes differ at version ${step.version}: ${one} and ${other}`);
  }
}
